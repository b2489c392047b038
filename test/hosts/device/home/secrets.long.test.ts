/** A secret that travels between two Homes is in the clear nowhere but in their actions. */
import { inspect } from "node:util";
import * as api from "@opentelemetry/api";
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-base";
import { pino } from "pino";
import { describe, expect, it } from "vitest";
import { PLATFORM, platformOf } from "../../../../hosts/device/folder/platform.ts";
import type { Platform } from "../../../../hosts/device/folder/platform.ts";
import { rejected } from "../../../../dsl/index.ts";
import type { RoleActions } from "../../../../dsl/index.ts";
import { utf8ToBytes } from "../../../../runtime/crypto/hash.ts";
import { loggingTo, spansTo } from "../../../../runtime/index.ts";
import type { Notice, SessionRun } from "../../../../runtime/index.ts";
import type { Files } from "../../../../runtime/platform/files.ts";
import { leaksOf } from "../../../protocols/leaks.ts";
import { rotation } from "../../../runtime/agreement/rotation/generated/rotation.protocol.ts";
import { World } from "../world/world.ts";
import { KINDS } from "./shop.ts";
import type { Kind } from "./shop.ts";

type Actions<Role extends "issuer" | "holder"> = Partial<RoleActions<typeof rotation, Role>>;

const KEY = "swordfish-of-the-north-atlantic";
const NAMES = ["issuer", "holder"];

const printed = (value: unknown): Uint8Array =>
  utf8ToBytes(
    inspect(value, {
      showHidden: true,
      depth: null,
      customInspect: false,
      maxArrayLength: null,
      maxStringLength: null,
    }),
  );

/** Keeps what devices write and report. */
function recorder() {
  const writes: Uint8Array[] = [];
  const lines: string[] = [];
  const [notices, reports]: [Notice[], unknown[]] = [[], []];
  const exporter = new InMemorySpanExporter();
  const provider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
  const logger = pino({ level: "trace" }, { write: (line) => void lines.push(line) });
  const observers = [loggingTo(logger), spansTo(provider.getTracer("test"), api)];
  const report = (err: unknown): void => {
    reports.push(err);
    logger.error({ err });
  };
  const observe = (notice: Notice): void => {
    notices.push(notice);
    for (const observer of observers) observer(notice);
  };
  /** Records each write, also to a file that is erased later. */
  const recording = (files: Files): Files => ({
    ...files,
    create: (path, bytes) => (writes.push(bytes.slice()), files.create(path, bytes)),
    append: (path, bytes) => (writes.push(bytes.slice()), files.append(path, bytes)),
  });
  return { writes, lines, notices, reports, exporter, observe, report, recording };
}

/** Two devices that play `rotation`, and everything that they store or report. */
async function scene(kind: Kind, issuer: Actions<"issuer">, holder: Actions<"holder">) {
  const world = new World();
  if (kind === "account") await world.account(NAMES);
  else for (const name of NAMES) await world.account([name]);
  const card = kind === "account" ? "holder" : await world.run(world.home("holder").card());

  const { writes, lines, notices, reports, exporter, observe, report, recording } = recorder();
  const ends: Record<string, unknown> = {};
  const follow = (name: string, run: SessionRun<unknown>): void => {
    const fail = (error: unknown) => (report(error), (ends[name] = error));
    run.result.then(() => (ends[name] = "completed"), fail);
  };

  const actions = {
    issuer: { Key: ({ turn }) => ({ key: `${KEY}${turn}` }), ...issuer },
    holder: { Kept: ({ Key }) => Key.key, "More | Done": () => "Done", ...holder },
  } satisfies { [Role in "issuer" | "holder"]: RoleActions<typeof rotation, Role> };

  const open = async (name: string): Promise<void> => {
    const platform = platformOf(world.device(name).options());
    const openDisk: Platform["openDisk"] = async (...given) => {
      const disk = await platform.openDisk(...given);
      return { ...disk, files: recording(disk.files) };
    };
    const home = await world.open(name, {
      [PLATFORM]: { ...platform, openDisk },
      observe,
      onError: report,
    });
    home.handle(rotation, () => ({ actions, onRun: (run) => follow(name, run) }), {
      with: ["contact"],
    });
  };
  await world.close(...NAMES);
  for (const name of NAMES) await open(name);
  await world.settle();
  const participants = { issuer: "issuer", holder: card };
  const run = world.home("issuer").start(rotation, { participants, actions, pace: 10 });
  follow("issuer", run);

  /** The places that hold `text`. */
  const placesWith = async (text: string): Promise<readonly string[]> => {
    await world.settle();
    const homes = NAMES.map((name) => world.home(name));
    const spans = exporter.getFinishedSpans();
    const places = {
      disk: writes,
      relay: [...world.relay.stored(), ...[...world.relay.inboxes.values()].flat()],
      log: lines.map(utf8ToBytes),
      notices: [printed(notices)],
      spans: spans.map(({ name, attributes, events, status }) =>
        printed([name, attributes, events, status]),
      ),
      errors: reports.map(printed),
      status: await world.run(Promise.all(homes.map((home) => home.status().then(printed)))),
      receipts: homes.map((home) => printed(home.receipt(run.session.id))),
    };
    expect(places.relay).not.toEqual([]);
    return Object.entries(places).flatMap(([name, contents]) =>
      leaksOf(contents, { [name]: utf8ToBytes(text) }),
    );
  };
  const ended = () => world.until(() => NAMES.every((name) => name in ends));
  return { world, run, open, ends, reports, ended, placesWith };
}

describe.each(KINDS)("a secret (%s)", (kind) => {
  it("survives a crash of both devices, and is stored and reported nowhere in the clear", async () => {
    const kept: string[] = [];
    const seen = new Set<string>();
    const { world, open, ends, placesWith } = await scene(
      kind,
      { Key: ({ turn, last }) => ({ key: last.Key?.key ?? `${KEY}${turn}` }) },
      {
        Kept: ({ Key }) => (kept.push(Key.key.reveal()), Key.key),
        "More | Done": ({ turn, Kept }) => (seen.add(Kept.reveal()), turn < 1 ? "More" : "Done"),
      },
    );
    await world.until(() => kept.length > 0);
    await world.pass(1);
    for (const name of NAMES) world.crash(name);
    expect(seen.size).toBe(0);
    for (const name of NAMES) await open(name);
    await world.until(() => NAMES.every((name) => ends[name] === "completed"), 1000);
    // The journal has kept the first box, and the issuer has sent it again from `last`.
    expect([kept, [...seen]]).toEqual([[`${KEY}0`, `${KEY}0`], [`${KEY}0`]]);
    expect(await placesWith(KEY)).toEqual([]);
    // The search finds what is public.
    expect(await placesWith("rotation")).toEqual(
      expect.arrayContaining(["log", "notices", "spans", "receipts"]),
    );
    expect(await placesWith("AURV")).toContain("disk");
  });

  it.each<readonly [string, string, Actions<"issuer">, Actions<"holder">]>([
    ["the sender's schema refuses it", "Key", { Key: () => ({ key: Object([KEY]) }) }, {}],
    [
      "accept rejects it",
      "Key",
      {},
      { Key: { accept: ({ key }) => rejected("Weak", `${String(key)} is weak`) } },
    ],
    [
      "an action throws an error that holds it",
      "Kept",
      {},
      { Kept: ({ Key }) => Promise.reject(new Error(JSON.stringify(Key), { cause: Key })) },
    ],
    ["a decision returns it", "More | Done", {}, { "More | Done": ({ Kept }) => Kept as never }],
  ])("is in no error if %s", async (_, step, issuer, holder) => {
    const { ends, reports, world, placesWith } = await scene(kind, issuer, holder);
    await world.until(() => "issuer" in ends);
    expect(reports).toContainEqual(
      expect.objectContaining({ where: expect.objectContaining({ step }) }),
    );
    expect(await placesWith(KEY)).toEqual([]);
    expect(await placesWith("rotation")).toEqual(expect.arrayContaining(["errors", "spans"]));
  });

  it("is in no report of an orphan whose answer it is", async () => {
    let isKeeping = false;
    const { world, run, reports, ended, placesWith } = await scene(
      kind,
      {},
      { Kept: ({ Key }) => ((isKeeping = true), sleep().then(() => Key.key)) },
    );
    function sleep(): Promise<void> {
      return world.sleep(8);
    }
    await world.until(() => isKeeping);
    run.cancel();
    await ended();
    await world.pass(20);
    expect(reports).toContainEqual(expect.objectContaining({ reason: "Orphaned" }));
    expect(await placesWith(KEY)).toEqual([]);
  });
});
