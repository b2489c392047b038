/** Each release's examples and documented programs compile against today's build. Reads dist/. */
import { copyFileSync, existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { root } from "../tidy/source.ts";
import { unpack } from "./tools/archive.ts";
import { programProject } from "./tools/program-project.ts";
import type { CompilerError } from "./tools/program-project.ts";

interface KnownBreak {
  /** A quotation from docs/operate/upgrading*.md that tells users of the change. */
  readonly reason: string;
  readonly folder: string;
  /** The lines that no longer compile, by file. */
  readonly lines: Readonly<Record<string, readonly number[]>>;
}

const format0 = "0.1.0-00287dc/examples";
const knownBreaks: readonly KnownBreak[] = [
  {
    reason: "but many no longer type-check",
    folder: format0,
    lines: {
      "circuit-breaker/generated/circuit-breaker.service.ts": [38],
      "map-reduce/generated/map-reduce.master.ts": [35],
      "map-reduce/generated/map-reduce.worker.ts": [38],
      "ping-pong/generated/ping-pong.pinger.ts": [46],
      "ping-pong/generated/ping-pong.ponger.ts": [45],
      "protected-update/generated/protected-update.reader.ts": [24, 52],
      "protected-update/generated/protected-update.writer.ts": [24, 44],
      "smtp/generated/smtp.client.ts": [72],
      "smtp/generated/smtp.server.ts": [130],
      "three-buyer/generated/three-buyer.buyer1.ts": [48],
      "three-buyer/generated/three-buyer.buyer2.ts": [75],
      "three-buyer/generated/three-buyer.buyer3.ts": [44, 57],
      "three-buyer/generated/three-buyer.seller.ts": [58, 71],
    },
  },
  {
    reason: "`turn` outside a `rec`",
    folder: format0,
    lines: { "online-wallet/choreography.ts": [35] },
  },
  {
    reason: "`Device.sealing`",
    folder: format0,
    lines: { "derive.ts": [66], "derive/account.ts": [21, 103, 134] },
  },
  {
    reason: "Parameters and inputs of `genesis`, `dkd` and `signing`",
    folder: format0,
    lines: { "derive.ts": [52], "derive/account.ts": [26, 30, 106, 115] },
  },
  {
    reason: "Call the functions of a `Policy` or a `RecoveryPolicy`",
    folder: "0.1.0-eb6fa993/examples",
    lines: { "39-account/home.ts": [97] },
  },
];

const stored = new URL("programs/", import.meta.url);
const archives = readdirSync(stored).filter((file) => file.endsWith(".json.br"));
const releases = archives.map((file) => file.replace(".json.br", ""));
const project = programProject(root);
let errors: readonly CompilerError[] = [];

beforeAll(() => {
  for (const release of releases)
    unpack(new URL(`${release}.json.br`, stored), join(project.folder, release));
  for (const file of ["type-names.ts", "mocks.ts"])
    copyFileSync(new URL(file, stored), join(project.folder, file));
  errors = project.compile();
}, 480_000);
afterAll(project.remove);

const placeOf = ({ file, line }: CompilerError): string => `${file}:${line}`;
const known = knownBreaks.flatMap(({ folder, lines }) =>
  Object.entries(lines).flatMap(([file, each]) => each.map((line) => `${folder}/${file}:${line}`)),
);

it("compiles every stored program and the usual names of types, except for the known breaks", () => {
  const unexpected = errors.filter((error) => !known.includes(placeOf(error)));
  expect(unexpected.map((error) => `${placeOf(error)} ${error.text}`)).toEqual([]);
});

it("lists only breaks that the compiler reports, and that the manual accounts for", () => {
  expect(errors.map(placeOf)).toEqual(expect.arrayContaining(known));
  const manual = ["upgrading.md", "upgrading-early.md"]
    .map((page) => readFileSync(join(root, "docs/operate", page), "utf8"))
    .join("\n");
  const text = manual.replaceAll(/\s+/g, " ");
  expect(knownBreaks.filter(({ reason }) => !text.includes(reason))).toEqual([]);
});

it("tells users of every member that a mock for 0.3.0 must add", () => {
  const lists = readFileSync(new URL("mocks.ts", stored), "utf8").match(/added: \[[^\]]*/g) ?? [];
  const added = lists.flatMap((list) => list.match(/(?<=")\w+(?=")/g) ?? []);
  const manual = readFileSync(join(root, "docs/operate/upgrading.md"), "utf8");
  const section = manual.split(/^## /m).find((each) => each.startsWith("From 0.3.0"));
  const rows = section?.match(/^\| Implement or mock .*/gm)?.join() ?? "";
  expect(added).toContain("history");
  expect(added.filter((member) => !rows.includes(`\`${member}\``))).toEqual([]);
});

it("has the programs of every release whose API report is kept", () => {
  const reports = readdirSync(new URL("released", import.meta.url))
    .filter((file) => !file.startsWith("format-"))
    .map((file) => file.replace(".txt", ""));
  expect(releases).toEqual(expect.arrayContaining(reports));
  expect(releases.filter((name) => !existsSync(join(project.folder, name, "examples")))).toEqual(
    [],
  );
});
