using Scalar.AspNetCore;

namespace RaftMQ.Cli.Dev;

/// <summary>
/// Shows the HTTP API in a browser, on the nodes of <c>raftmq dev</c>. All files come from the node, so the page works offline.
/// </summary>
internal static class ReferencePage
{
    /// <summary>The hidden option of <c>raftmq serve</c> that enables this page and the playground.</summary>
    public const string Option = "--reference-page";

    public const string Path = "/reference";

    /// <summary>Serves the requests for the page, and passes all other requests on.</summary>
    public static void Use(IApplicationBuilder app)
    {
        // The page gets its own router, so that its routes stay separate from the routes of the API.
        var page = new ApplicationBuilder(app.ApplicationServices);
        page.UseRouting();
        page.UseEndpoints(routes => routes.MapScalarApiReference(Path, options =>
        {
            options.Title = "RaftMQ";
            options.OpenApiRoutePattern = "/v1/openapi.json";
            options.DefaultFonts = false;
            options.Telemetry = false;

            // Turn off the features that use services on the internet.
            options.ShowDeveloperTools = DeveloperToolsVisibility.Never;
            options.DisableAgent();
            options.DisableMcp();
        }));
        RequestDelegate show = page.Build();
        app.Use((context, next) => context.Request.Path.StartsWithSegments(Path) ? show(context) : next(context));
    }
}
