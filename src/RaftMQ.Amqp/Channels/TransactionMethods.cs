namespace RaftMQ.Amqp.Channels;

/// <summary>The methods of the class <c>tx</c>.</summary>
internal static class TransactionMethods
{
    public static async ValueTask HandleAsync(AmqpChannel channel, ChannelTransaction transaction, AmqpMethod method)
    {
        if (method != AmqpMethod.TxSelect && !transaction.IsOn)
        {
            throw new AmqpException(ReplyCode.PreconditionFailed, "channel is not transactional");
        }

        switch (method)
        {
            case AmqpMethod.TxSelect:
                transaction.Begin();
                channel.Reply(AmqpMethod.TxSelectOk);
                break;
            case AmqpMethod.TxCommit:
                await CommitAsync(channel, transaction);
                channel.Reply(AmqpMethod.TxCommitOk);
                break;
            default:
                transaction.Rollback();
                channel.Reply(AmqpMethod.TxRollbackOk);
                break;
        }
    }

    private static async ValueTask CommitAsync(AmqpChannel channel, ChannelTransaction transaction)
    {
        try
        {
            foreach (NewMessage unroutable in await transaction.CommitAsync(returnsUnroutable: true))
            {
                channel.Return(unroutable.Content);
            }
        }
        catch (ProblemException refused) when (refused.Problem.Reason == Reason.QueueFull)
        {
            // The text begins with RabbitMQ's words for this case, although RabbitMQ commits the messages that fit.
            throw new AmqpException(
                ReplyCode.PreconditionFailed, $"partial tx completion was avoided, so nothing was committed: {refused.Message}");
        }
        catch (ProblemException refused) when (transaction.UncommittedPublishes > 0)
        {
            // The engine does not say which exchange it means.
            Utf8Text[] suspects = [.. transaction.Exchanges];
            if (refused.Problem.Reason == Reason.NoSuchExchange)
            {
                ConnectedSession session = channel.Connection.Session;
                Utf8Text[] missing = await session.Exchanges.FindMissingAsync(session.VirtualHost.Id, suspects);
                suspects = missing is [var first, ..] ? [first] : suspects;
            }

            throw channel.Connection.RefusalOf(refused.Problem, $"exchange '{string.Join("' or '", suspects)}'");
        }
    }
}
