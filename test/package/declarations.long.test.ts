/**
 * Somebody's project that exports choreographies can emit declarations, and they say as much as the
 * sources. Reads dist/, which `npm run build` makes.
 */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { sampledVersions, versions } from "../messages/compilers.ts";
import { root } from "../tidy/source.ts";
import { generate, install, tsc } from "./project.ts";

const fixtures = join(root, "test/fixtures/protocols");

/** It calls choreographies of the package. */
const caller = "protected-update";

/** Together they have every verb but those that `unfinished` has. */
const folders = [
  caller,
  "double-buffering",
  "lock",
  "take-over",
  "three-buyer",
  "two-buyer",
  "two-phase-commit",
  "workers",
].map((name) => join(fixtures, name));

const unfinished = `
import { choreography, event, many, one, type } from "aura-choreography/dsl";
import { giveLock, lockParams, takeLock, type VotingDevice } from "aura-choreography/protocols";
import { abortPayload, number, record } from "aura-choreography/runtime/schema";

const Shared = event("Shared", record({ share: number() }), "device");
const shared = { event: Shared, payload: () => ({ share: 1 }), within: 5 };

export const opened = choreography("sharing", {
  roles: { chair: one, member: many },
  session: "Share* . Pause . Seen . Late? . { Yes | No } . Vote{p ∈ member}(Shared) . End{chair}",
  params: type<{ quorum: number }>(),
  abort: event("Left", abortPayload, "device"), sealed: false,
});
export const begun = opened
  .distribute("Share", { by: "member", to: "member", atLeast: "quorum", ...shared })
  .wait("Pause", { at: "chair", epochs: 3 });
export const looked = begun.check("Seen", { at: "member", of: "Share" });
export const late = looked.send("Late", { by: "chair", to: "member", ...shared, onTimeout: "absent" });
export const decided = late.choice("Yes | No", {
  by: "chair",
  decide: () => "Yes",
  branches: {
    Yes: (branch) => branch.broadcast("Yes", { by: "chair", ...shared }),
    No: (branch) => branch.broadcast("No", { by: "chair", ...shared }),
  },
});
export const voted = decided.collect("Vote", { by: "member", atLeast: "all", ...shared });
const players = { holder: "chair", voter: "member" } as const;
export const locked = choreography("locked", {
  roles: { chair: one, member: many },
  session: "Lock . Unlock",
  params: lockParams,
  device: type<VotingDevice>(),
  rerun: true,
  abort: event("Gone", abortPayload, "device"),
})
  .acquire("Lock", { lock: "share", choreography: takeLock, roles: players,
    params: ({ params }) => params,
  })
  .release("Unlock", { lock: "share", choreography: giveLock, roles: players,
    params: ({ params, Lock }) => ({ operation: params.operation, token: Lock.token }),
  })
  .returns("nothing");
export const sharing = voted.local("End", { at: "chair", action: () => 1 }).returns("nothing");
`;

/** The types of runs are inferred, for a choreography, a contract and a type parameter. */
const runs = `
import type { Home } from "aura-choreography";
import { ask, connect } from "aura-choreography/client";
import type { Participants, Protocol } from "aura-choreography/dsl/types";
import { useRun } from "aura-choreography/react";
import type { DeviceAgent } from "aura-choreography/runtime";
import { checkout } from "./02-checkout/generated/checkout.protocol.ts";

declare const plain: Protocol<object, { shop: string; customer: string }, unknown, number>;
const participants = { shop: "a", customer: "b" };
const asking = { params: { item: "tea" }, actions: { customer: { Order: ask } } } as const;
const client = { url: "ws://localhost", role: "customer" } as const;
export const onHome = (home: Home) => home.start(plain, { participants });
export const onAgent = (agent: DeviceAgent) => agent.start(plain, { participants });
export const contract = (home: Home) => home.start(checkout, { participants, ...asking });
export const connected = () => connect(plain, client);
export const asked = () => connect(checkout, { ...client, ...asking });
export const states = () => [useRun(connected()), useRun(asked())] as const;
export const generic = <Who extends Participants, Actions>(
  agent: DeviceAgent,
  protocol: Protocol<object, Who, unknown, number, unknown, Actions>,
) => agent.start(protocol, {} as never);
`;

/** So are those of services. */
const services = `
import { ask, serve } from "aura-choreography/server";
import type { RoleActions } from "aura-choreography/dsl";
import { checkout } from "./02-checkout/generated/checkout.protocol.ts";

declare const shop: RoleActions<typeof checkout, "shop">;
export const service = serve(checkout, { store: "sessions", role: ["shop", "customer"], actions: { shop, customer: { Order: ask } } });
export const inbox = () => service.prompts();
export const history = () => service.list({ ended: true });
`;

/** The roles of each built-in protocol, with `*` after a family, and the type of its private inputs. */
const builtIns = {
  count: ["counter voter*", "VotingDevice"],
  dkd: ["coordinator participant*", "DkdDevice"],
  genesis: ["member*", "GenesisDevice"],
  giveLock: ["holder voter*", "VotingDevice"],
  link: ["coordinator participant*", "LinkDevice"],
  protectedResharing: ["proposer dealer* member* voter*", "ResharingDevice & builtIn.VotingDevice"],
  recovery: ["sponsor guardian* seeker* owner*", "RecoveryDevice"],
  resharing: ["proposer dealer* member*", "ResharingDevice"],
  rewrap: ["keeper member*", "RewrapDevice"],
  signing: ["coordinator signer*", "SigningDevice"],
  takeLock: ["holder voter*", "VotingDevice"],
};

/** Their scripts and declarations name exports that the manual does not show. */
const callers = `
import { choreography, many, one, type } from "aura-choreography/dsl";
import { ${Object.keys(builtIns).join(", ")} } from "aura-choreography/protocols";
import type * as builtIn from "aura-choreography/protocols";
${Object.entries(builtIns)
  .map(
    ([name, [roles = "", device]]) => `
export const ${name}Caller = choreography("calls-${name.toLowerCase()}", {
  roles: { ${roles.replaceAll(/(\w+)(\*?)/g, (_, role, star) => `${role}: ${star === "*" ? "many" : "one"},`)} },
  session: "Inner",
  device: type<builtIn.${device}>(),
  rerun: true,
})
  .call("Inner", {
    // @allow AURA1532: these callers are only compiled
    choreography: ${name},
    roles: { ${roles.replaceAll(/(\w+)\*?/g, '$1: "$1",')} },
    params: (): never => JSON.parse("{}") as never,
  })
  .returns("nothing");`,
  )
  .join("\n")}
`;

const options = {
  target: "es2022",
  lib: ["es2023"],
  module: "nodenext",
  strict: true,
  exactOptionalPropertyTypes: true,
  skipLibCheck: true,
  allowImportingTsExtensions: true,
  types: [],
};

describe("a project that uses the package", () => {
  const folder = mkdtempSync(join(tmpdir(), "aura-declarations-"));
  const sources = join(folder, "sources");
  let generation: ReturnType<typeof generate>;

  beforeAll(() => {
    install(folder, "zod");
    for (const each of folders) copyExample(each, sources);
    writeFileSync(join(sources, "unfinished.ts"), unfinished);
    copyExample(join(root, "examples/02-checkout"), sources, ["choreography.ts", "generated"]);
    copyExample(join(root, "examples/18-agent"), sources, ["choreography.ts", "generated"]);
    writeFileSync(join(sources, "runs.ts"), runs);
    writeFileSync(join(sources, "services.ts"), services);
    mkdirSync(join(sources, "callers"));
    writeFileSync(join(sources, "callers/choreography.ts"), callers);
    const { status, stderr } = generate(folder, "sources/callers/choreography.ts");
    if (status !== 0) throw new Error(stderr);
    generation = generate(folder, join("sources", caller, "choreography.ts"));
  });

  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it("has the scripts of this repository where it calls the package's choreographies", () => {
    expect(generation).toMatchObject({ status: 0, stderr: "" });
    for (const role of ["reader", "writer"]) {
      const script = join(caller, "generated", `protected-update.${role}.ts`);
      const [own, theirs] = [fixtures, sources].map((from) =>
        readFileSync(join(from, script), "utf8")
          .replaceAll(/^import [^;]*;\n/gm, "")
          .split("\n")
          .filter((line) => !/^ +script: /.test(line)),
      );
      expect(theirs).toEqual(own);
      expect(theirs?.join()).toMatch(/digest: "[0-9a-f]{64}"/);
    }
  });

  it.each(sampledVersions.map((version) => [version, versions[version]] as const))(
    "emits declarations on TypeScript %s",
    { timeout: 240_000 },
    (version, compiler) => {
      const declarations = join(folder, version);
      const emitted = { declaration: true, emitDeclarationOnly: true, outDir: declarations };
      expect(compile(compiler, sources, emitted)).toBe("");

      // The generated scripts are sources again, and are checked against the declarations.
      for (const each of [...folders, "02-checkout", "18-agent", "callers"]) {
        const generated = join(basename(each), "generated");
        cpSync(join(sources, generated), join(declarations, generated), { recursive: true });
      }
      expect(compile(compiler, declarations, { noEmit: true })).toBe("");
    },
  );
});

/** Copies an example with its imports of the language as somebody else writes them. */
function copyExample(from: string, to: string, parts = ["."]): void {
  const example = basename(from);
  for (const part of parts) cpSync(join(from, part), join(to, example, part), { recursive: true });
  for (const name of readdirSync(join(to, example), { recursive: true, encoding: "utf8" })) {
    if (!name.endsWith(".ts")) continue;
    const path = join(to, example, name);
    const text = readFileSync(path, "utf8")
      .replaceAll(/"(?:\.\.\/)+(dsl|protocols|runtime)\/index\.ts"/g, '"aura-choreography/$1"')
      .replaceAll(/"(?:\.\.\/)+runtime\/simulator\/index\.ts"/g, '"aura-choreography/simulator"')
      .replaceAll(/"(?:\.\.\/)+runtime\/schema\.ts"/g, '"aura-choreography/runtime/schema"');
    writeFileSync(path, text);
  }
}

/** What `compiler` has against the sources in `folder`. */
function compile(compiler: string, folder: string, more: object): string {
  const config = { compilerOptions: { ...options, ...more, rootDir: "." }, include: ["**/*"] };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
  return tsc(compiler, folder);
}
