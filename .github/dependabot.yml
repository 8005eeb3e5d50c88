version: 2
updates:
  - package-ecosystem: nuget
    directories: [/, /.ci]
    schedule:
      interval: weekly
    groups:
      nuget:
        update-types: [minor, patch]
    ignore:
      # Version 9 has another licence, and the restore of 8.5.13 has taken its abstractions. Update by hand.
      - dependency-name: MassTransit*

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/setup]
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: npm
    directories: [/tools/lint-web, /tools/site]
    schedule:
      interval: monthly
    ignore:
      # These have the versions of the files in the console's folder vendor.
      - dependency-name: "@dagrejs/dagre"
      - dependency-name: htm
      - dependency-name: oauth4webapi
      - dependency-name: preact
      - dependency-name: uplot
      # openapi-typescript needs version 5. The check itself uses the alias @typescript/native.
      - dependency-name: typescript
        update-types: ["version-update:semver-major"]
    groups:
      npm:
        update-types: [minor, patch]
