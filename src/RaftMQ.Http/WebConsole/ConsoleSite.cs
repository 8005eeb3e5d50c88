using System.Security.Cryptography;

namespace RaftMQ.Http.WebConsole;

/// <summary>The files of the folder <c>Site</c>, which are embedded in the program.</summary>
internal sealed class ConsoleSite
{
    private const string ResourcePrefix = "console/";
    private const string PageName = "index.html";

    /// <summary>The path of a JavaScript module that is generated from the table of queue settings.</summary>
    private const string SchemaName = "actions/setting-schema.js";

    /// <summary>A large library that only a sign-in loads.</summary>
    private const string OAuthName = "vendor/oauth4webapi/index.js";

    private readonly Dictionary<string, SiteFile> _files = [];
    private readonly string _policy;

    public ConsoleSite()
    {
        Assembly program = typeof(ConsoleSite).Assembly;
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (string resource in program.GetManifestResourceNames().Order(StringComparer.Ordinal)
            .Where(resource => resource.StartsWith(ResourcePrefix, StringComparison.Ordinal)))
        {
            using Stream stream = program.GetManifestResourceStream(resource)!;
            byte[] content = new byte[stream.Length];
            stream.ReadExactly(content);
            hash.AppendData(content);
            string name = resource[ResourcePrefix.Length..].Replace('\\', '/');
            _files[name] = new SiteFile(name, content);
        }

        string schema = new JsonObject(SettingSchema.Properties()).ToJsonString();
        _files[SchemaName] = new SiteFile(SchemaName, Encoding.UTF8.GetBytes($"export const SCHEMA = {schema};\n"));
        hash.AppendData(_files[SchemaName].Content);
        Folder = $"{ConsolePages.Path}/{Convert.ToHexStringLower(hash.GetHashAndReset())[..12]}/";
        _files.Remove(PageName, out SiteFile? template);
        (Page, _policy) = Complete(Encoding.UTF8.GetString(template!.Content));
    }

    /// <summary>The URL prefix of the files. It contains a hash of all files, so browsers may cache the files forever.</summary>
    public string Folder { get; }

    /// <summary>The only HTML page.</summary>
    public SiteFile Page { get; }

    /// <summary>The content security policy. The page may connect only to its node, and to the provider of a sign-in.</summary>
    public string PolicyFor(ConsoleSignIn? signIn)
    {
        Uri[] provider = signIn is null ? [] : [signIn.Issuer, signIn.TokenEndpoint];
        IEnumerable<string> origins = provider.Select(url => $" {url.Scheme}://{url.IdnHost}:{url.Port}");
        return $"default-src 'none'; connect-src 'self'{string.Concat(origins.Distinct())}; {_policy}";
    }

    public SiteFile? Find(string path) =>
        path.StartsWith(Folder, StringComparison.Ordinal) ? _files.GetValueOrDefault(path[Folder.Length..]) : null;

    private (SiteFile Page, string Policy) Complete(string template)
    {
        // Preact's hooks module imports "preact" by name, which needs an import map. Browsers accept only inline import maps.
        string imports = $$$"""{"imports": {"preact": "{{{Folder}}}vendor/preact/preact.module.js"}}""";
        string importsHash = Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(imports)));

        // Preload all modules. Otherwise the browser would need one round trip for each level of imports.
        IEnumerable<string> preloads = _files.Keys.Except([OAuthName])
            .Where(name => name.EndsWith(".js", StringComparison.Ordinal) && !template.Contains(name, StringComparison.Ordinal))
            .Select(name => $"\n<link rel=\"modulepreload\" href=\"{Folder}{name}\">");
        string page = template.Replace("\"./", $"\"{Folder}", StringComparison.Ordinal).Replace(
            "<!-- modules -->", $"<script type=\"importmap\">{imports}</script>{string.Concat(preloads)}",
            StringComparison.Ordinal);
        return (
            new SiteFile(PageName, Encoding.UTF8.GetBytes(page)),
            $"script-src 'self' 'sha256-{importsHash}'; style-src 'self'; img-src 'self'; "
            + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
            + "require-trusted-types-for 'script'; trusted-types 'none'");
    }
}
