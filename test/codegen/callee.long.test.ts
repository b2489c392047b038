/** Nested choreographies: where they are found, what is known of them, whose script is imported. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { calleesIn } from "../../dsl/model/global.ts";
import * as protocols from "../../protocols/index.ts";
import { lockingPath, lockingSource, readIn, tripPath, writeTrip } from "./every.ts";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => {
  bench = workbench();
});
afterEach(() => bench.close());

const imported = 'import { locking as lockTrip } from "../locking/choreography.ts";';

async function importsOf(role: string): Promise<readonly string[]> {
  expect((await bench.aura("generate", tripPath)).errors).toEqual([]);
  const lines = bench.read(`trip/generated/trip.${role}.ts`).split("\n");
  return lines.filter((line) => line.startsWith("import ") && line.includes("op-locking"));
}

describe("a nested choreography's script", () => {
  it("is imported by those who play in it, and by no others", async () => {
    writeTrip(bench);
    expect(await importsOf("member")).toEqual([
      'import { member as opLockingMember } from "../../locking/generated/op-locking.member.ts";',
    ]);
    expect(await importsOf("agent")).toEqual([]);
    expect(bench.read("trip/generated/trip.member.ts")).not.toContain("lockTrip");
  });

  it("has its role's name where that is free", async () => {
    writeTrip(bench);
    bench.write(lockingPath, lockingSource.replaceAll("member", "holder"));
    bench.write(
      tripPath,
      bench.read(tripPath).replaceAll('{ member: "member" }', '{ holder: "member" }'),
    );
    expect(await importsOf("member")).toEqual([
      'import { holder } from "../../locking/generated/op-locking.holder.ts";',
    ]);
    expect(bench.read("trip/generated/trip.member.ts")).toContain("script: holder,");
  });

  it("is named as the project's compiler options let a file name it", async () => {
    writeTrip(bench, [imported, imported.replace("choreography.ts", "choreography")]);
    bench.write("tsconfig.json", '{ "compilerOptions": { "module": "preserve" } }');
    expect(await importsOf("member")).toEqual([
      'import { member as opLockingMember } from "../../locking/generated/op-locking.member.js";',
    ]);
    expect(bench.read("trip/generated/trip.member.ts")).toContain('"../choreography.js";');
  });

  it("has a number where its long name is taken too", async () => {
    writeTrip(bench, ["action: parts.count", "action: () => opLockingMember()"]);
    bench.write(
      tripPath,
      bench.read(tripPath).replace("{ AbortTrip,", "{ opLockingMember, AbortTrip,"),
    );
    bench.write(
      "trip/parts.ts",
      `${bench.read("trip/parts.ts")}export const opLockingMember = () => 1;`,
    );
    expect(await importsOf("member")).toEqual([
      'import { member as opLockingMember2 } from "../../locking/generated/op-locking.member.ts";',
    ]);
  });

  it.each([
    ["under its built name", imported.replace("choreography.ts", "choreography.js"), ".js"],
    ["without an ending", imported.replace("choreography.ts", "choreography"), ".ts"],
    ["as what another module passes on", 'import { lockTrip } from "../locking/index.ts";', ".ts"],
    [
      "as what a module passes on as a whole",
      'import { locking as lockTrip } from "../all.ts";',
      ".ts",
    ],
  ])("is found %s", async (_, statement, extension) => {
    writeTrip(bench, [imported, statement]);
    bench.write("locking/index.ts", 'export { locking as lockTrip } from "./choreography.ts";\n');
    bench.write(
      "all.ts",
      'export * from "./all.ts";\nexport * from "./locking/choreography.ts";\n',
    );
    expect(await importsOf("member")).toEqual([
      `import { member as opLockingMember } from "../../locking/generated/op-locking.member${extension}";`,
    ]);
  });

  it("is found where a module imports it and exports it", async () => {
    writeTrip(bench, [imported, 'import { lockTrip } from "../locking/index.ts";']);
    const text =
      'import { locking as own } from "./choreography.ts";\nexport { own as lockTrip };\n';
    bench.write("locking/index.ts", text);
    expect(await importsOf("member")).toHaveLength(1);
  });

  it("stands beside its caller's where both are of one folder", async () => {
    writeTrip(bench, [imported, imported.replace("../locking/choreography.ts", "./locking.ts")]);
    bench.write("trip/locking.ts", lockingSource.replace("./parts.ts", "../locking/parts.ts"));
    expect(await importsOf("member")).toEqual([
      'import { member as opLockingMember } from "./op-locking.member.ts";',
    ]);
  });

  it("stands beside its caller's where both are of one file", async () => {
    const chain = lockingSource.slice(lockingSource.indexOf("export"));
    const inner = chain.replace("locking =", "lockTrip =");
    writeTrip(bench, [
      imported,
      `import { AbortLocking, Bid, bid } from "../locking/parts.ts";\n${inner}`,
    ]);
    expect(await importsOf("member")).toEqual([
      'import { member as opLockingMember } from "./op-locking.member.ts";',
    ]);
  });
});

describe("a choreography of this package", () => {
  it("is exported with its protocol, by which a script reaches its scripts", () => {
    const choreographies = Object.entries(protocols).flatMap(([exported, value]) =>
      "session" in value && "name" in value ? [[exported, value.name]] : [],
    );
    expect(choreographies.length).toBeGreaterThan(10);
    for (const [exported, name] of choreographies) {
      expect(protocols).toHaveProperty(`${exported}Protocol.name`, name);
    }
  });

  it("cannot take the lock that its caller holds", async () => {
    bench.write("reshare.ts", reshare);
    expect((await bench.aura("generate", "reshare.ts")).errors).toEqual([
      "reshare.ts:17:9, protocol reshare, step Share: protected-resharing takes the lock 'resharing', which is held here. Take it once, or release it before the call, which lets another session take it in between. (AURA1506)",
    ]);
    bench.write("reshare.ts", reshare.replaceAll('lock: "resharing"', 'lock: "other"'));
    expect((await bench.aura("generate", "reshare.ts")).errors).toEqual([]);
    expect(bench.read("generated/reshare.old.ts")).toContain(
      "script: protectedResharingProtocol.scripts.dealer,",
    );
  });

  const reshare = `
import { choreography, many, one, type } from "aura-choreography/dsl";
import { giveLock, protectedResharing, takeLock as take } from "aura-choreography/protocols";
import { Abort } from "./parts.ts";
export const reshare = choreography("reshare", {
  roles: { chair: one, old: many, young: many, voter: many },
  session: "Lock . Share . Unlock",
  params: type<object>(),
  abort: Abort,
})
  .acquire("Lock", {
    lock: "resharing",
    choreography: take,
    roles: { holder: "chair", voter: "voter" },
    params: ({ params }) => params.lock,
  })
  .call("Share", {
    choreography: protectedResharing,
    roles: { proposer: "chair", dealer: "old", member: "young", voter: "voter" },
    params: ({ params }) => params,
  })
  .release("Unlock", {
    lock: "resharing",
    choreography: giveLock,
    roles: { holder: "chair", voter: "voter" },
    params: ({ params }) => params.lock,
  })
  .returns("Share");
`;
});

describe("of a nested choreography is known", () => {
  it("its head, its result and its steps", () => {
    writeTrip(bench);
    const [, , lock] = readIn(bench, tripPath).global.steps;
    expect(lock).toMatchObject({
      callee: {
        name: "op-locking",
        roles: { member: "many" },
        result: "Bid",
        steps: [{ verb: "collect", label: "Bid" }],
      },
    });
  });

  const file = (name: string, callee: string) => `
import { choreography, one, type } from "aura-choreography/dsl";
import { ${callee} } from "./${callee}.ts";
import { Abort } from "./parts.ts";
export const ${name} = choreography("${name}", {
  roles: { host: one },
  session: "Inner",
  params: type<object>(),
  abort: Abort,
})
  .call("Inner", { choreography: ${callee}, roles: { host: "host" }, params: () => ({}) })
  .returns("nothing");
`;

  it("whom those call that it calls, also where they call each other in a circle", async () => {
    bench.write("a.ts", file("a", "b"));
    bench.write("b.ts", file("b", "c"));
    bench.write("c.ts", file("c", "a"));
    const [inner] = readIn(bench, "a.ts").global.steps;
    const called = inner?.verb === "call" ? calleesIn(inner.callee.steps) : [];
    expect(called.map(({ name }) => name)).toEqual(["c", "a"]);
    expect((await bench.aura("generate", "a.ts")).errors).toEqual([
      "a.ts:11:9, protocol a, step Inner: a calls b, which calls a. Use a rec loop with atMost instead. (AURA1505)",
    ]);
  });

  it("that it is the caller itself", async () => {
    bench.write("a.ts", file("a", "a").replace('import { a } from "./a.ts";\n', ""));
    expect((await bench.aura("generate", "a.ts")).errors).toEqual([
      "a.ts:10:9, protocol a, step Inner: a calls itself. Use a rec loop with atMost instead. (AURA1505)",
    ]);
  });
});

describe("a nested choreography is refused", () => {
  const todo =
    "Import a choreography from the module that exports it, and write its name here. (AURA1802)";

  it.each([
    [
      "from a module that is not there",
      "../nowhere.ts",
      'there is no source of "../nowhere.ts" beside this file (the generator needs a relative path to its TypeScript file)',
    ],
    [
      "from a package",
      "some-package",
      'there is no source of "some-package" beside this file (the generator needs a relative path to its TypeScript file)',
    ],
    ["from a module without it", "./empty.ts", "\"./empty.ts\" exports no choreography 'locking'"],
    [
      "from a module with something else of its name",
      "./other.ts",
      "\"./other.ts\" exports no choreography 'locking'",
    ],
    [
      "from one that does not end",
      "./endless.ts",
      "\"./endless.ts\" exports no choreography 'locking'",
    ],
  ])("%s", async (_, module, what) => {
    writeTrip(bench, [imported, `import { locking as lockTrip } from "${module}";`]);
    bench.write("trip/empty.ts", "export const nothing = 1;\n");
    bench.write("trip/other.ts", "export const locking = 1;\n");
    bench.write("trip/endless.ts", lockingSource.replace('.returns("Bid")', ""));
    const { errors } = await bench.aura("generate", tripPath);
    expect(errors).toHaveLength(3);
    expect(errors.map((line) => line.replace(/^\S+:\d+:\d+: /, ""))).toEqual(
      errors.map(() => `${what}. ${todo}`),
    );
  });
});
