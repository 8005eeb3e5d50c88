using System.Security.Cryptography.X509Certificates;
using RaftMQ.Client.Login;
using RaftMQ.Contracts;

namespace RaftMQ.Server.Hosting;

/// <summary>How a joining node logs in at a member of the cluster.</summary>
internal static class JoinCredentials
{
    /// <summary>
    /// Returns the node certificate. Without TLS, returns the user or the token in the environment.
    /// </summary>
    /// <exception cref="CommandFailedException">The environment is invalid.</exception>
    public static ClientCredentials Of(NodePlan plan, Uri url)
    {
        if (plan.Certificates?.Node is not { } node || url.Scheme != Uri.UriSchemeHttps)
        {
            return new ClientCredentials
            {
                Authorization = ClientVariables.ReadAuthorization(),
                AllowsInsecure = plan.AllowsInsecure,
            };
        }

        // The member may show a certificate of a public authority (tls.publicFolder).
        using var system = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        X509Certificate2Collection authorities = system.Certificates;
        authorities.AddRange(node.Authorities.Certificates.ToArray());
        return new ClientCredentials { Certificate = node.Own, Authorities = authorities };
    }
}
