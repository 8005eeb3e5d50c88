using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Time.Testing;
using RaftMQ.Broker.Problems;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Broker.Problems;

public sealed partial class ClientErrorsTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly RecordedLog _log = new();
    private readonly ClientErrors _errors;

    public ClientErrorsTests() => _errors = new(_log, _log, _clock, node: 1);

    private ClientErrorReport[] Recent => [.. _errors.Recent().SelectMany(tenant => tenant.Errors)];

    [Fact]
    public async Task Equal_errors_are_one_group_and_the_log_counts_them_also_if_nothing_follows()
    {
        long firstMs = _clock.GetUtcNow().ToUnixTimeMilliseconds();
        for (int i = 0; i < 351; i++)
        {
            _errors.Record(Closed("text") with { Address = $"10.0.0.1:{i}" }, Host(1));
            _clock.Advance(TimeSpan.FromMilliseconds(1));
        }

        ClientErrorReport group = Recent.ShouldHaveSingleItem();
        (group.Count, group.FirstMs, group.LastMs, group.Address).ShouldBe((351, firstMs, firstMs + 350, "10.0.0.1:350"));
        _log.Lines.Count.ShouldBe(1);
        _clock.Advance(TimeSpan.FromSeconds(10));
        await _log.UntilLine("10.0.0.1:350", "(349 similar lines");

        _clock.Advance(TimeSpan.FromHours(1));
        Recent.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("another virtual host")]
    [InlineData("many virtual hosts")]
    [InlineData("refused logins")]
    [InlineData("a user without a virtual host")]
    public void A_flood_neither_pushes_out_nor_silences_the_errors_of_another_tenant(string source)
    {
        _errors.Record(Closed("before"), Host(1));
        for (uint i = 0; i < 3_000; i++)
        {
            ClientErrorReport error = Closed($"flood {i}");
            (error, VirtualHostInfo? host) = source switch
            {
                "another virtual host" => (error with { User = $"user {i}" }, Host(2)),
                "many virtual hosts" => (error, Host(2 + (i % 100))),
                "refused logins" => (error with { Kind = ClientErrorReport.LoginRefused, User = $"user {i}" }, null),
                _ => (error, (VirtualHostInfo?)null),
            };
            _errors.Record(error, host);
        }

        _errors.Record(Closed("after"), Host(1));

        Recent.Where(each => each.Vhost == "host 1").Select(each => each.Text).ShouldBe(["after", "before"]);
        int most = source == "many virtual hosts" ? 1_000 : 22;
        (Recent.Length, _log.Lines.Count).ShouldBe((most, source == "many virtual hosts" ? 1_002 : 12));
        _log.Lines[^1].ShouldContain("after");
    }

    [Fact]
    public async Task In_one_virtual_host_the_error_of_a_quiet_user_stays_and_every_error_is_counted_in_the_log()
    {
        for (int i = 0; i < 100; i++)
        {
            _errors.Record(i == 50 ? Closed("rare") with { User = "quiet" } : Closed($"flood {i}"), Host(1));
        }

        Recent.ShouldContain(each => each.Text == "rare");
        await Eventually.TrueAsync(
            () =>
            {
                _clock.Advance(TimeSpan.FromSeconds(10));
                return _log.Lines.Sum(Counted) == 100;
            },
            () => string.Join('\n', _log.Lines));
        _log.Lines.ShouldContain(line => line.Contains("rare"));

        static int Counted(string line) => 1 + int.Parse(LeftOut().Match(line).Groups[1].Value, CultureInfo.InvariantCulture);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1_500)]
    public void Routine_errors_neither_push_out_nor_silence_other_errors(uint hosts)
    {
        for (int i = 0; i < 15; i++)
        {
            _errors.Record(Closed($"real {i % 9}") with { Code = 400 + (i % 9) }, Host(1));
        }

        for (uint i = 0; i < 3_000; i++)
        {
            _errors.Record(Closed($"probe {i}") with { Routine = true, User = $"user {i}" }, Host(1 + (i % hosts)));
        }

        _errors.Record(Closed("after"), Host(1));

        Recent.Count(each => !each.Routine).ShouldBe(10);
        Recent.Length.ShouldBeLessThanOrEqualTo(1_010);
        _log.Lines[^1].ShouldContain("after");
    }

    [Fact]
    public void Refused_logins_are_grouped_by_host_within_the_limits()
    {
        ClientErrorReport wrong = Closed("wrong") with { Kind = ClientErrorReport.LoginRefused };
        foreach (string address in (string[])["10.0.0.1:1", "[::ffff:10.0.0.1]:2", "10.0.0.1", "[fd00::1]:1", "fd00::1"])
        {
            _errors.Record(wrong with { Address = address });
        }

        Recent.Select(each => each.Count).ShouldBe([2, 3]);
        for (int i = 0; i < 50; i++)
        {
            _errors.Record(wrong with { Address = $"10.0.1.{i}:5" });
        }

        (Recent.Length, _log.Lines.Count).ShouldBe((20, 10));
    }

    [Theory]
    [InlineData(ClientErrorReport.LoginRefused, 1)]
    [InlineData(ClientErrorReport.RequestRefused, 1)]
    [InlineData(ClientErrorReport.ChannelClosed, 0)]
    public void Refusals_are_part_of_the_audit_log(string kind, int lines)
    {
        var audit = new RecordedLog();

        new ClientErrors(_log, audit, _clock, node: 1).Record(Closed("text") with { Kind = kind });

        (audit.Lines.Count, _log.Lines.Count).ShouldBe((lines, 1 - lines));
    }

    [Theory]
    [InlineData(ClientErrorReport.ChannelClosed)]
    [InlineData(ClientErrorReport.LinkClosed)]
    [InlineData(ClientErrorReport.ConnectionClosed)]
    public void A_missing_permission_is_part_of_the_audit_log_whatever_it_has_closed(string kind)
    {
        var audit = new RecordedLog();
        var errors = new ClientErrors(_log, audit, _clock, node: 1);

        errors.Record(ClientErrors.Describe(kind, "amqp", "forbidden", new Problem(Reason.NotPermitted)));
        errors.Record(ClientErrors.Describe(kind, "amqp", "wrong", new Problem(Reason.BadValue)));

        audit.Lines.ShouldHaveSingleItem().ShouldContain("forbidden");
        _log.Lines.ShouldHaveSingleItem().ShouldContain("wrong");
    }

    [Fact]
    public void The_texts_of_a_client_are_short_and_cannot_forge_a_line()
    {
        string hostile = "a\r\nb\e[2J\u2028\u202e\ud800" + new string('x', 100_000);

        _errors.Record(Closed(hostile) with { ClientName = hostile }, Host(1));

        string line = _log.Lines.ShouldHaveSingleItem();
        line.Split("a??b?[2J??\ufffdx").Length.ShouldBe(3);
        line.Length.ShouldBeLessThan(700);
    }

    private static ClientErrorReport Closed(string text) => new(ClientErrorReport.ChannelClosed, "amqp", text, 406, "app");

    private static VirtualHostInfo Host(uint id) => new(id, Utf8Text.Of($"host {id}"));

    [GeneratedRegex(@"\((\d+) similar")]
    private static partial Regex LeftOut();
}
