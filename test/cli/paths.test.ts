/** Every command and function that takes a path names it and the real cause when it cannot be used. */
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import {
  BurnFolder,
  Home,
  createAccount,
  hasAccount,
  needsPassphrase,
} from "../../hosts/device/index.ts";
import { generate } from "../../codegen/index.ts";
import { fileError, makeFolders } from "../../dsl/errors/file-error.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { inspectLedger, openLedger, readFormat0Ledger } from "../../runtime/node.ts";
import { rightSource, workbench } from "../codegen/workbench.ts";
import { ROSTER } from "../runtime/ledger/fixtures.ts";

const bench = workbench();
afterAll(() => bench.close());
const at = (path: string): string => join(bench.folder, path);
bench.write("poll.ts", rightSource);
bench.write("p.scr", "global protocol P(role A, role B) { Hi() from A to B; }");
symlinkSync("loop.ts", at("loop.ts"));
symlinkSync("no/where", at("broken.ts"));

const commands = [
  ...["generate @", "check @", "draw @", "verify @", "freeze @ --as v1", "import @"],
  ...["simulate @", "simulate @/s.toml", "attack @", "run @ --role a", "explore @ --out page.html"],
  ...["explore poll.ts --run @ --out page.html", "receipt --check @", "receipt @ ab"],
  ...["ledger inspect @", "import p.scr -o @/out.ts", "draw poll.ts -o @", "new @/ask"],
];
const onError = (error: unknown): void => expect.unreachable(String(error));
const functions: Readonly<Record<string, (folder: string) => unknown>> = {
  createAccount: (folder) => createAccount({ folder }, "ada"),
  hasAccount: (folder) => hasAccount({ folder }),
  needsPassphrase: (folder) => needsPassphrase({ folder }),
  "Home.open": (folder) => Home.open({ folder, onError }),
  BurnFolder: (folder) => new BurnFolder(folder),
  openLedger: (folder) => openLedger(folder, { roster: ROSTER, device: "alice" }),
  inspectLedger: (folder) => inspectLedger(folder),
  readFormat0Ledger: (folder) => readFormat0Ledger(folder),
  generate: (file) => generate({ files: [file], cwd: bench.folder }),
};

async function refusalOf(call: () => unknown): Promise<string> {
  const error: unknown = await (async () => call())().catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(ProtocolError);
  return String(error);
}

describe.each([
  ["inside a file", "poll.ts/x.ts", /a part of its path is not a folder\. Correct the path/],
  ["that is too long", `${"x".repeat(300)}.ts`, /its name is too long\. Use a shorter path/],
  ["with a loop of links", "loop.ts", /its symbolic links form a loop/],
  [
    "with a broken link",
    "broken.ts",
    /leads nowhere|there is no such file or folder|does not exist/,
  ],
])("a path %s", (_, path, cause) => {
  it.each(commands)("is explained by aura %s", async (command) => {
    const { code, out, errors } = await bench.aura(...command.replace("@", path).split(" "));
    expect([code, ...out, ...errors]).toEqual([2, expect.stringMatching(cause)]);
    expect([...out, ...errors].join()).toContain(path);
  });

  it.each(Object.entries(functions))("is explained by %s", async (_name, use) => {
    const message = await refusalOf(() => use(at(path)));
    expect(message).toMatch(cause);
    expect(message).toContain(path);
  });
});

it("names the file that is at fault in a device's folder", async () => {
  const folder = at("ada");
  await createAccount({ folder }, "ada");
  mkdirSync(at("ada/ledger/lock"), { recursive: true });
  expect(await refusalOf(() => Home.open({ folder, onError }))).toContain(
    "ledger/lock: it is a folder",
  );
});

it("refuses an empty folder name, which would mean the root of the file system", async () => {
  expect(await refusalOf(() => Home.open({ folder: "", onError }))).toContain(
    "not given as a path",
  );
});

// Tests may run as root, and cannot mount a disk, so these errors are Node's as recorded on Linux.
it.each([
  ["EACCES", "permission is denied. Give this user access"],
  ["EROFS", "the file system is read-only. Mount it writable"],
  ["ENOSPC", "the disk is full. Free some space"],
])("finds %s behind the ENOENT of a recursive mkdir", async (real, says) => {
  const mkdir = (path: string, { recursive }: { recursive: boolean }): never => {
    const code = recursive ? "ENOENT" : path === "/mnt" ? "EEXIST" : real;
    throw Object.assign(new Error(code), { code, syscall: "mkdir", path });
  };
  const making = (async () => makeFolders(mkdir, "/mnt/a/b", 0o700))();
  const cause: unknown = await making.catch((error: unknown) => error);
  expect(fileError("Storage", "/mnt/a/b cannot be created", cause).message).toContain(
    `created: ${says}`,
  );
});
