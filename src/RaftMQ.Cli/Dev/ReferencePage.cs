using Scalar.AspNetCore;

namespace RaftMQ.Cli.Dev;

/// <summary>
/// Shows the HTTP API in a browser, on the nodes of <c>raftmq dev</c>. Everything comes from the
/// node, so it works without the internet.
/// </summary>
internal static class ReferencePage
{
    /// <summary>The hidden option of <c>raftmq serve</c> that switches it on.</summary>
    public const string Option = "--reference-page";

    /// <summary>The path of the page.</summary>
    public const string Path = "/reference";

    /// <summary>Answers requests for the page. All others go on.</summary>
    public static void Use(IApplicationBuilder app)
    {
        // It has routes of its own, because those of the API are exact.
        var page = new ApplicationBuilder(app.ApplicationServices);
        page.UseRouting();
        page.UseEndpoints(routes => routes.MapScalarApiReference(Path, options =>
        {
            options.Title = "RaftMQ";
            options.OpenApiRoutePattern = "/v1/openapi.json";
            options.DefaultFonts = false;
            options.Telemetry = false;

            // These lead to services on the internet.
            options.ShowDeveloperTools = DeveloperToolsVisibility.Never;
            options.DisableAgent();
            options.DisableMcp();
        }));
        RequestDelegate show = page.Build();
        app.Use((context, next) => context.Request.Path.StartsWithSegments(Path) ? show(context) : next(context));
    }
}
