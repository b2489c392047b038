/** The only changes to the stored programs and names of the latest release. Each is an upgrade step of the changelog. */

interface Edit {
  /** The path in `programs.json.br`. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

export interface UpgradeStep {
  /** A quotation from the upgrade steps of the changelog's first section. */
  readonly step: string;
  /** The edits that the step tells a user to make. The scripts of an edited choreography are generated again. */
  readonly edits?: readonly Edit[];
  /** Matches the lines of `names.txt` that the step removes. */
  readonly removes?: RegExp;
}

export const upgradeSteps: readonly UpgradeStep[] = [
  { step: "Pass `retentionSeconds` to `startRelay`", removes: / retentionSeconds$/ },
  { step: "Pass `present` to a call of `Home`", removes: /^\.\/agent: \w+ present$/ },
  { step: "Also handle `Blocked` and `blocked`", removes: / stalled\.retryAt$/ },
  {
    step: "Read `role` in `authenticate`",
    removes: / (?:serve \(2\)\.)?authenticate\(1\)\.role$/,
    edits: [
      {
        file: "manual/docs-guides-web/market.ts",
        from: 'authenticate: ({ credential = "", room, role }) => {',
        to: 'authenticate: ({ credential = "", room }) => {',
      },
      {
        file: "manual/docs-guides-web/market.ts",
        from: " && guest.role === role && guest;\n    },",
        to: " && guest;\n    },\n    mayPlay: ({ user, role }) => user.role === role,",
      },
    ],
  },
  {
    step: "Let clients choose among several roles",
    edits: [
      {
        file: "examples/16-web-escrow/server/main.ts",
        from: "reauthenticate: true,",
        to: "reauthenticate: true, mayPlay: () => true,",
      },
    ],
  },
  {
    step: "Declare `params: type<T>()`",
    // The sources stay as they are, and are only generated again.
    edits: ["09-lottery", "10-cooldown"].map((lesson) => ({
      file: `examples/${lesson}/choreography.ts`,
      from: "params: type<",
      to: "params: type<",
    })),
  },
  {
    step: "Pass `store` to `serve`, and `folder` to `connect`",
    edits: [
      {
        file: "manual/README/server.ts",
        from: "serve(sale, {",
        to: 'serve(sale, { store: "sessions",',
      },
      {
        file: "manual/docs-guides-web/server.ts",
        from: "serve(checkout, {",
        to: 'serve(checkout, { store: "sessions",',
      },
      {
        file: "examples/02-checkout/main.ts",
        from: "serve(checkout, {",
        to: "serve(checkout, { store: false, onOrphan: () => undefined,",
      },
    ],
  },
  {
    step: "Write `rerun: true` beside it to keep the behaviour of 0.5",
    edits: [
      "docs/guides/recipes/commit-reveal.ts",
      "examples/12-payout/choreography.ts",
      "examples/12-payout/frozen/payout.v1/src/choreography.ts",
      "manual/docs-guides-accounts/pay.ts",
      "manual/docs-guides-choreographies/seats.ts",
      "manual/docs-guides-set-intersection/mutual.ts",
      "manual/docs-internals-protocols-locking/rename.ts",
    ].map((file) => ({ file, from: "device: type<", to: "rerun: true, device: type<" })),
  },
  {
    step: "Pass a number as `retention` or `cooldown`",
    edits: [
      { file: "examples/14-account/household.ts", from: "cooldown: 4,", to: 'cooldown: "4s",' },
      {
        file: "examples/15-notes/src/device/policy.ts",
        from: "cooldown: COOLDOWN_SECONDS,",
        to: "cooldown: `${BigInt(COOLDOWN_SECONDS)}s`,",
      },
    ],
  },
  {
    step: "Add `sealed: false` to the header, which keeps the digest",
    edits: [
      {
        file: "examples/21-booking/choreography.ts",
        from: 'within: "2d",',
        to: 'within: "2d", sealed: false,',
      },
    ],
  },
  {
    step: "Add `sealed: false` to the call",
    edits: [
      {
        file: "docs/guides/recipes/map-reduce.ts",
        from: 'each: "worker",',
        to: 'each: "worker", sealed: false,',
      },
    ],
  },
  {
    step: "Answer contacts or guardians in `home.handle`",
    edits: [
      { file: "manual/docs-guides-contacts/main.ts", from: '"unknown buyer" },' },
      { file: "manual/docs-guides-set-intersection/main.ts", from: '"unknown asker" },' },
    ].map(({ file, from }) => ({ file, from, to: `${from} { with: ["contact"] },` })),
  },
  {
    step: "Pass a number as `until`",
    edits: [
      {
        file: "examples/14-account/life.ts",
        from: "home.sign(login)",
        to: "home.sign({ ...login, until: new Date(login.until * 1000) })",
      },
    ],
  },
  {
    step: "Pass `path` and `store` to `serve`",
    edits: [
      {
        file: "examples/16-web-escrow/server/main.ts",
        from: 'path: "/escrow",',
        to: 'path: "/escrow", name: "/escrow",',
      },
    ],
  },
];
