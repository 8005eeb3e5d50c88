using RaftMQ.Cli.Backups;

namespace RaftMQ.Integration.Tests.Cli.Backups;

/// <summary>The OpenPGP files that are written, read and refused.</summary>
public sealed class BackupEncryptionTests
{
    private const string Passphrase = "grüne Äpfel im Mai";

    /// <summary>By GnuPG 2.2.40: <c>gpg --symmetric --s2k-count 1025 -z 0</c>.</summary>
    private static byte[] OfGpg => Convert.FromBase64String(
        "jA0ECQMCDMciOEx1tKEB0j8BnzoIbtUOQJgaAIZEcCGegalNh4oOKGT4b9yLkX5wo39LW/x4esJjwUTsD4qiGZKBcik0qq0eatS6RVMdt8A=");

    /// <summary>The same without <c>-z 0</c>.</summary>
    private static byte[] CompressedByGpg => Convert.FromBase64String(
        "jA0ECQMCQ7wS4jQYDUoB0kMBC1nXV9RWtyvM6wQR7lmLeErW3sOu8S/OT4DHjzWXZUaYN+lWtArh0GVVmfSl83Bakk2MlsF7MmTovWe+ZFq5Ui/e");

    [Fact, Slow]
    public async Task A_backup_is_encrypted_while_it_is_written_and_can_be_read_again()
    {
        byte[] plain = new byte[1_000_000];
        new Random(1).NextBytes(plain);
        using var file = new MemoryStream();

        long bytes = await BackupEncryption.WriteAsync(file, Passphrase, async content =>
        {
            await content.WriteAsync(plain, TestContext.Current.CancellationToken);
            file.Length.ShouldBeGreaterThan(800_000, "only a few packets stay in memory");
        });

        byte[] written = file.ToArray();
        bytes.ShouldBe(written.Length);
        (written[3], written[5], written[14]).ShouldBe(((byte)9, (byte)10, (byte)0xFF), "AES-256, SHA-512, the largest count");
        written.AsSpan().IndexOf(plain.AsSpan(0, 16)).ShouldBe(-1);
        Decrypt(written).AsSpan().SequenceEqual(plain).ShouldBeTrue();

        // The file ends exactly after a part of the packet.
        Should.Throw<FormatException>(() => Decrypt(written[..(EncryptedHead.Bytes + (2 * 65_537))]));
    }

    [Fact]
    public void A_file_of_gpg_is_read() => Decrypt(OfGpg).ShouldBe("hello from gpg"u8.ToArray());

    [Fact]
    public void A_compressed_file_is_refused() =>
        Should.Throw<FormatException>(() => Decrypt(CompressedByGpg)).Message.ShouldStartWith("it is compressed");

    [Fact]
    public void A_wrong_passphrase_is_refused() =>
        Should.Throw<FormatException>(() => Decrypt(OfGpg, "another")).Message.ShouldStartWith("the passphrase is wrong");

    [Fact]
    public void A_shorter_or_longer_file_is_refused()
    {
        for (int length = 0; length < OfGpg.Length; length++)
        {
            Should.Throw<FormatException>(() => Decrypt(OfGpg[..length]), $"{length} bytes");
        }

        Should.Throw<FormatException>(() => Decrypt([.. OfGpg, 0]));
    }

    [Fact]
    public void A_file_with_a_changed_bit_is_refused()
    {
        // The library ignores the version of the data packet. It has no effect on the content.
        const int Version = EncryptedHead.Bytes + 1;
        foreach (int bit in Enumerable.Range(0, OfGpg.Length * 8).Where(bit => bit / 8 != Version))
        {
            byte[] changed = OfGpg;
            changed[bit / 8] ^= (byte)(1 << (bit % 8));

            Should.Throw<FormatException>(() => Decrypt(changed), $"bit {bit}");
        }
    }

    [Theory]
    [InlineData(1, 200)] // a longer packet
    [InlineData(3, 0)] // no cipher
    [InlineData(4, 4)] // Argon2, which can demand gigabytes
    [InlineData(5, 5)] // MD2, a very slow hash
    [InlineData(15, 0x8C)] // a second key
    [InlineData(15, 0xC9)] // data without an integrity code
    public void Another_kind_of_file_is_refused_before_a_key_is_derived(int offset, byte value)
    {
        byte[] changed = OfGpg;
        changed[offset] = value;

        Should.Throw<FormatException>(
            () => DecryptedBackup.Open(new MemoryStream(changed), () => throw new InvalidOperationException("asked")));
    }

    private static byte[] Decrypt(byte[] file, string passphrase = Passphrase)
    {
        using var plain = new MemoryStream();
        DecryptedBackup.Open(new MemoryStream(file), () => passphrase).CopyTo(plain);
        return plain.ToArray();
    }
}
