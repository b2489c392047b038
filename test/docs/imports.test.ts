/** A guide's reader needs only the entry points that the guide is about. Reads dist/. */
import { readFileSync, readdirSync } from "node:fs";
import { expect, it } from "vitest";
import { readApi } from "../compat/tools/declarations.ts";
import { tieredExports } from "../compat/tools/tiers.ts";
import { sourceFolders } from "../tidy/source.ts";

const ROOT = ".";
/** A contract is shared by all hosts, so any page can import the language from `dsl`. */
const LANGUAGE =
  /^(?:choreography|event|everyone|many|one|type|accepted|rejected|uncounted|RoleActions|Agreed|View|Collected|RandomBytes|SharedKey|HeldKey)$/;
const HOSTS = ["./server", "./client", "./testing"];
const ACCOUNTS = [ROOT, "./relay"];
const WEB = ["./server", "./client", "./react", "./vite", "./esbuild", "./webpack"];

/** The entry points of each page. A page that is not listed is about `testing`, on which it runs its programs. */
const SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  "README.md": [...HOSTS, ...ACCOUNTS, "./protocols"],
  "docs/learn/concepts.md": [...HOSTS, ...ACCOUNTS],
  "docs/learn/installation.md": [ROOT, "./automerge"],
  "docs/learn/tutorial.md": [...HOSTS, ...ACCOUNTS],
  "docs/guides/accounts.md": ACCOUNTS,
  "docs/guides/automerge.md": [...ACCOUNTS, "./automerge"],
  "docs/guides/contacts.md": ACCOUNTS,
  "docs/guides/cryptography.md": [...ACCOUNTS, "./testing"],
  "docs/guides/locks-and-secrets.md": [...ACCOUNTS, "./protocols"],
  "docs/guides/nextjs.md": WEB,
  "docs/guides/recipes/jwt.ts": ACCOUNTS,
  "docs/guides/recipes/ssh-signature.ts": ACCOUNTS,
  "docs/guides/sessions.md": ACCOUNTS,
  "docs/guides/set-intersection.md": [...ACCOUNTS, "./testing"],
  "docs/guides/side-effects.md": [...HOSTS, ROOT],
  "docs/guides/versions.md": WEB,
  "docs/guides/web.md": WEB,
  "docs/guides/workflows.md": ["./server"],
  "docs/operate/devices.md": [...ACCOUNTS, "./runtime/node"],
  "docs/operate/relay.md": ACCOUNTS,
  "docs/operate/security.md": [...HOSTS, ...ACCOUNTS],
  "docs/operate/server.md": ["./server"],
};

/** Sections that are about a lower layer, with its entry points. */
const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  "The ledger in your document": ["./runtime", "./runtime/node"],
};

const exported = tieredExports(await readApi());

function captures(text: string, pattern: RegExp): readonly string[] {
  return [...text.matchAll(pattern)].map(([, capture = ""]) => capture);
}

function importFaults(text: string, entries: readonly string[]): readonly string[] {
  return [...text.matchAll(/import (?:type )?([^;]*?) from "aura-choreography([\w/]*)"/g)].flatMap(
    ([, clause = "", path = ""]) => {
      const entry = ROOT + path;
      if (entries.includes(entry)) return [];
      return captures(clause.replaceAll(/\btype (?=\w)/g, ""), /(\w+)/g)
        .filter((name) => !(entry === "./dsl" && LANGUAGE.test(name)))
        .map((name) => `imports ${name} from ${entry}`);
    },
  );
}

/** Only names of several words count, because `list` or `Accept` is as likely to be a method or a step. */
function proseFaults(text: string, entries: readonly string[]): readonly string[] {
  const spans = captures(text.replaceAll(/^```.*?^```/gms, ""), /`([^`\n]+)`/g).join(" ");
  const unreachable = captures(spans, /(?<![\w.])(\w*[a-z][A-Z]\w*)/g).filter((name) => {
    const sources = exported.filter((each) => each.name === name);
    const isReachable = LANGUAGE.test(name) || sources.some(({ entry }) => entries.includes(entry));
    return sources.length > 0 && !isReachable;
  });
  const foreign = captures(spans, /\baura-choreography(\/[\w/]+)/g)
    .map((path) => ROOT + path)
    .filter((entry) => entry !== "./dsl" && !entries.includes(entry));
  return [...unreachable, ...foreign].map((name) => `mentions ${name}`);
}

function faultsOf(page: string, text: string): readonly string[] {
  return text.split(/^## /m).flatMap((section) => {
    const [heading = ""] = section.split("\n");
    const subjects = SUBJECTS[page] ?? ["./testing"];
    const entries = [...subjects, ...(SECTIONS[heading] ?? []), "./runtime/schema"];
    return [...importFaults(section, entries), ...proseFaults(section, entries)];
  });
}

// The upgrade page covers the stored data of every host.
const pages = ["docs/learn", "docs/guides", "docs/operate"]
  .flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => `${folder}/${name}`),
  )
  .filter((page) => /\.(?:md|ts)$/.test(page) && !page.startsWith("docs/operate/upgrading"));

it("a guide takes each name from an entry point that it is about", () => {
  const faults = ["README.md", ...pages].flatMap((page) =>
    faultsOf(page, readFileSync(page, "utf8")).map((fault) => `${page} ${fault}`),
  );
  expect(faults).toEqual([]);
});

it("notices another entry point in a guide's code and in its prose", () => {
  const text = [
    "```ts",
    'import { one, type } from "aura-choreography/dsl";',
    'import { type Orphan } from "aura-choreography";',
    'import { withVersions } from "aura-choreography/runtime";',
    "```",
    "Call `makeReceipt(ledger)` from `aura-choreography/runtime`, or `virtualClock()`.",
  ].join("\n");
  expect(faultsOf("docs/guides/workflows.md", text)).toEqual([
    "imports Orphan from .",
    "imports withVersions from ./runtime",
    "mentions makeReceipt",
    "mentions ./runtime",
  ]);
});

it("the guides import only everyday names, outside the sections about a lower layer", () => {
  const imported = ["README.md", ...pages]
    .flatMap((page) => readFileSync(page, "utf8").split(/^## /m))
    .filter((section) => !Object.keys(SECTIONS).some((heading) => section.startsWith(heading)))
    .flatMap((text) => [
      ...text.matchAll(/import (?:type )?\{([^;]*?)\} from "aura-choreography([\w/]*)"/g),
    ])
    .flatMap(([, names = "", path = ""]) =>
      exported.filter(
        ({ entry, name }) => entry === ROOT + path && captures(names, /(\w+)/g).includes(name),
      ),
    );
  expect(imported).toContainEqual(
    expect.objectContaining({ entry: "./server", name: "serve", tier: "everyday" }),
  );
  expect(imported.filter(({ tier }) => tier !== "everyday")).toEqual([]);
});

function languageFromRoot(text: string): readonly string[] {
  return captures(text, /import (?:type )?\{([^}]*)\} from "aura-choreography"/g)
    .flatMap((names) => captures(names.replaceAll(/\btype (?=\w)/g, ""), /(\w+)/g))
    .filter((name) => LANGUAGE.test(name));
}

// The root also loads accounts and their storage, which every host of a contract would then load.
it("the manual, doc comments, starters and lessons do not import the language from the root", () => {
  const files = ["docs", ...sourceFolders]
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => `${folder}/${name}`),
    )
    .filter((file) => /\.(?:md|tsx?)$/.test(file) && !file.includes("node_modules"));
  expect(files).toEqual(
    expect.arrayContaining(["cli/starters/contract.ts", "examples/01-bookseller/choreography.ts"]),
  );
  const faults = ["README.md", ...files].flatMap((file) =>
    languageFromRoot(readFileSync(file, "utf8")).map((name) => `${file} imports ${name}`),
  );
  expect(faults).toEqual([]);
});

it("notices the language among other imports from the root", () => {
  const text = [
    'import { Home, one, type, type Orphan, type View } from "aura-choreography";',
    'import { many } from "aura-choreography/dsl";',
  ].join("\n");
  expect(languageFromRoot(text)).toEqual(["one", "type", "View"]);
});
