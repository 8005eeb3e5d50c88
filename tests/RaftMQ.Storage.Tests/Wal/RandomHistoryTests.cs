using RaftMQ.Consensus;
using RaftMQ.Simulation;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests.Wal;

/// <summary>Compares the log with a list in memory after random operations.</summary>
public sealed class RandomHistoryTests
{
    [Fact]
    public void The_checksums_of_each_segment_have_a_different_start_value()
    {
        SegmentHeader[] headers =
        [
            .. Enumerable.Range(1, 200)
                .Select(i => new SegmentHeader(TestLog.SegmentBytes, (ulong)i * 0x9E3779B97F4A7C15, (ulong)i, default)),
        ];

        headers.Select(header => header.Seed).ShouldBeUnique();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_log_always_contains_the_same_entries_as_the_list(bool inSmallSteps)
    {
        for (ulong seed = 1; seed <= (ulong)Effort.Of(quick: 30, gate: 100, full: 300); seed++)
        {
            var random = new RandomSource(seed);
            var log = new TestLog(new SimulatedDisk(seed), inSmallSteps ? TestLog.SmallSteps : null);
            var model = new List<LogEntry>();
            ulong term = 0;
            for (int step = 0; step < 40; step++)
            {
                bool election = term == 0 || random.Below(8) == 0;
                ulong? truncateFrom = election && model.Count > 0 && random.Below(2) == 0
                    ? (ulong)random.Below(model.Count) + 1
                    : null;
                term += election ? 1UL : 0;
                if (truncateFrom is { } from)
                {
                    model.RemoveRange((int)from - 1, model.Count - (int)from + 1);
                }

                LogEntry[] added =
                [
                    .. Enumerable.Range(1, random.Below(5))
                        .Select(i => TestLog.Entry((ulong)(model.Count + i), term, random.Below(1_500))),
                ];
                model.AddRange(added);
                log.WriteAndSync(election ? new HardState(new Term(term), null) : null, truncateFrom, added);
                if (random.Below(10) == 0)
                {
                    log.Log.Dispose();
                    log.Reopen();
                    log.Recovered.HardState.CurrentTerm.Value.ShouldBe(term);
                }
            }

            log.Describe().ShouldBe(string.Join(" ", model.Select(entry => entry.Position)), $"seed {seed}");
            ReadsParts(log, model, random, $"seed {seed}");
        }
    }

    /// <summary>Reads parts of some entries, all at once or as many as fit into a step.</summary>
    private static void ReadsParts(TestLog log, List<LogEntry> model, RandomSource random, string when)
    {
        int oneOf = random.Below(6) + 1;
        var wanted = new List<EntryPart>();
        foreach (LogEntry entry in model)
        {
            for (int offset = 0; offset < entry.Payload.Length && random.Below(oneOf) == 0; offset += random.Below(50))
            {
                wanted.Add(new EntryPart(entry.Index, offset, random.Below(entry.Payload.Length - offset + 1)));
            }
        }

        int stepBytes = random.Below(2) == 0 ? int.MaxValue : random.Below(5_000);
        var found = new List<ReadOnlyMemory<byte>>();
        for (int before = 0; found.Count < wanted.Count; before = found.Count)
        {
            log.Log.ReadParts(wanted[found.Count..], found, stepBytes);
            found.Count.ShouldBeGreaterThan(before, when);
        }

        foreach ((EntryPart part, ReadOnlyMemory<byte> bytes) in wanted.Zip(found))
        {
            ReadOnlyMemory<byte> payload = model[(int)part.Entry.Value - 1].Payload;
            payload.Span.Slice(part.Offset, part.Length).SequenceEqual(bytes.Span).ShouldBeTrue(when);
        }
    }

    /// <summary>dotNext #292: a wrong offset at the end of a segment. All sizes around that end are tested.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(2_500)]
    public void Payloads_of_all_sizes_can_be_read_at_the_end_of_a_segment(int bytesBeforeEnd)
    {
        int space = TestLog.SegmentBytes - (4 * Page.Bytes) - bytesBeforeEnd;
        int left = Enumerable.Range(0, space).Last(payloadBytes => RecordHeader.RecordBytesOf(payloadBytes) <= space);

        // Each step divides 160, so that every tier tries the record that fills the segment exactly.
        for (int size = left - 160; size <= left + 160; size += Effort.Of(quick: 16, gate: 5, full: 1))
        {
            var log = new TestLog(
                new SimulatedDisk(1),
                new WalOptions { SegmentBytes = TestLog.SegmentBytes, MaxPayloadBytes = 20_000, SpareSegments = 1 });
            log.WriteAndSync(new HardState(new Term(1), null), null, TestLog.Entry(1, 1, Page.Bytes + 2_400));
            log.WriteAndSync(null, null, TestLog.Entry(2, 1, size));
            log.WriteAndSync(null, null, TestLog.Entry(3, 1, 0), TestLog.Entry(4, 1, 1));

            log.Describe().ShouldBe("1@1 2@1 3@1 4@1", $"size {size}");
            log.Reopen();
            log.Describe().ShouldBe("1@1 2@1 3@1 4@1", $"size {size}");
        }
    }

    [Theory]
    [InlineData(1_000)]
    [InlineData(2 * TestLog.SegmentBytes)]
    [InlineData(2 * 1024 * 1024)]
    public void Recovery_returns_the_last_entries_and_all_configurations(int tailBytes)
    {
        var log = new TestLog(new SimulatedDisk(3), TestLog.SmallSteps with { TailBytes = tailBytes });
        LogEntry bootstrap = new(new LogIndex(1), new Term(1), EntryKind.Bootstrap, new LogTime(1), TestLog.Body(1, 1, 300));
        log.WriteAndSync(new HardState(new Term(1), null), null, bootstrap);
        for (ulong i = 2; i <= 300; i++)
        {
            log.WriteAndSync(null, null, TestLog.Entry(i, 1, 100 + (int)(i % 7)));
        }

        log.WriteAndSync(new HardState(new Term(2), null), 290, TestLog.Entry(290, 2, 100), TestLog.Entry(291, 2, 100));
        log.Reopen();

        LogEntry[] tail = [.. log.Recovered.Tail];
        tail[^1].Index.Value.ShouldBe(291UL);
        tail.Select(entry => entry.Index.Value).ShouldBe(
            Enumerable.Range(0, tail.Length).Select(i => 291UL - (ulong)(tail.Length - 1) + (ulong)i), "the entries have no gap");
        tail.Sum(entry => entry.Payload.Length).ShouldBeLessThanOrEqualTo(2 * tailBytes);
        (tail.Length == 291).ShouldBe(tailBytes == 2 * 1024 * 1024, "a short log is returned completely");
        log.Recovered.Configurations.ShouldHaveSingleItem().Payload.ToArray().ShouldBe(bootstrap.Payload.ToArray());
        foreach (LogEntry entry in tail.Where(entry => entry.Kind == EntryKind.Command))
        {
            entry.Payload.Length.ShouldBeGreaterThanOrEqualTo(100);
            entry.Payload.ToArray().ShouldBe(TestLog.Body(entry.Index.Value, entry.Term.Value, entry.Payload.Length));
        }
    }

    [Fact]
    public void A_real_folder_stores_a_log_and_is_used_by_one_process_at_a_time()
    {
        string folder = Directory.CreateTempSubdirectory("raftmq-storage-").FullName;
        try
        {
            var files = new PhysicalFileSystem(folder);
            using IDisposable? taken = files.TryLock();
            taken.ShouldNotBeNull();
            new PhysicalFileSystem(folder).TryLock().ShouldBeNull();

            ulong id = 0;
            var options = new WalOptions { SegmentBytes = 64 * 1024, MaxPayloadBytes = 16 * 1024 };
            using (WriteAheadLog log = WriteAheadLog.Open(files, options, () => ++id, null, out _))
            {
                log.Append(
                    new WalWrite(new HardState(new Term(1), null), null, [TestLog.Entry(1, 1, 10_000), TestLog.Entry(2, 1, 10)]));
                log.Sync();
                while (log.WorkInBackground(idle: true))
                {
                }
            }

            using WriteAheadLog again = WriteAheadLog.Open(files, options, () => ++id, null, out RecoveredLog recovered);
            recovered.LastIndex.ShouldBe(new LogIndex(2));
            recovered.Tail[0].Payload.ToArray().ShouldBe(TestLog.Body(1, 1, 10_000));
            files.List().ShouldBe(["0000000001.wal"]);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
