/** `aura device` as people start it: processes that speak with each other, lose their power, and end when told to. */
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { afterAll, expect, it } from "vitest";
import { root } from "../tidy/source.ts";

const folder = mkdtempSync(join(tmpdir(), "aura-programs-"));
afterAll(() => rmSync(folder, { recursive: true }));
const built = (path: string): string => join(root, "dist", path);

it("npm start -- --processes: a device that lost its power derives the key that there was before", async () => {
  const program = [built("examples/14-account/main.js"), "--processes"];
  const { stdout } = await promisify(execFile)(process.execPath, program);
  expect(stdout).toMatch(/^laptop +tablet has joined the account\.$/m);
  expect(stdout.match(/ada@example\.org: [0-9a-f]{64}$/gm)).toHaveLength(2);
  expect(stdout).toMatch(/It is the same key\.\n$/);
}, 240_000);

it("aura device --log says what the device does, and the process ends when it is told to", async () => {
  const device = spawn(process.execPath, [built("cli/main.js"), "device", "create", "x", "--log"], {
    cwd: folder,
  });
  device.stdin.write("share 1\n");
  const logged: unknown[] = [];
  for await (const line of createInterface({ input: device.stderr })) {
    const said: unknown = JSON.parse(line);
    logged.push(said);
    if (line.includes('"kind":"returned"')) break;
  }
  expect(logged).toContainEqual(
    expect.objectContaining({
      level: 30,
      time: expect.closeTo(Date.now(), -6) as unknown,
      protocol: "genesis",
      kind: "wrote",
      msg: expect.stringMatching(/ wrote$/) as unknown,
    }),
  );
  const ended = once(device, "exit");
  device.kill("SIGTERM");
  expect(await ended).toEqual([0, null]);
}, 60_000);

it.each([
  [[], true],
  [["--keep-all"], false],
  [["--lost", "phone"], false],
])(
  "aura device recover %j asks for the words, and warns only if it removes all",
  (flags, warns) => {
    const command = ["device", "recover", "new", "--relay", "ws://relay.invalid", ...flags];
    const { stdout, stderr } = spawnSync(process.execPath, [built("cli/main.js"), ...command], {
      cwd: folder,
      input: "zoo\n",
      encoding: "utf8",
    });
    expect(stderr).toContain("24 words, not 1");
    expect(stdout.includes("This removes all other devices")).toBe(warns);
  },
);
