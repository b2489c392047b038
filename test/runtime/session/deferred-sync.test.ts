/** The answer of a `once` action shares its sync with the next one's intent, and is synced before any effect or wait. */
import { expect, it, vi } from "vitest";
import { KeyStore } from "../../../hosts/device/disk/key-store.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { runScript } from "../../../runtime/index.ts";
import type { Notice } from "../../../runtime/index.ts";
import { Progress } from "../../../runtime/session/observe/progress.ts";
import { SimulatedDisk } from "../../../runtime/simulator/world/disk.ts";
import { agreed, having } from "../agreement/play.ts";
import { compute, fork, giveUp, say, scriptOf, sessionOf, sleep } from "../scripts.ts";
import { stageOf } from "../stage.ts";

/** Runs the steps. The trace has the journal's appends and syncs, the actions, and the ledger's events. */
async function traceOf(
  steps: (note: (name: string) => () => number) => ScriptNode[],
  failing = 0,
  isObserved = false,
) {
  const [stage, disk, trace] = [stageOf(1), new SimulatedDisk(), new Array<string>()];
  const note = (name: string) => () => trace.push(name);
  const [append, sync] = [disk.append.bind(disk), disk.sync.bind(disk)];
  vi.spyOn(disk, "append").mockImplementation((path, bytes) => {
    trace.push("append");
    append(path, bytes);
  });
  vi.spyOn(disk, "sync").mockImplementation((path) => {
    if (failing > 0 && trace.length >= failing) throw new Error("EIO");
    if (path.includes("journal")) trace.push("sync");
    sync(path);
  });
  const { erasable } = new KeyStore({ folder: "keys", random: seededEntropy("keys") }, disk);
  const ledger = stage.ledger("alice");
  ledger.subscribe(() => void (trace.length > 0 && trace.push("event")));
  let code: unknown;
  runScript({
    device: { ...stage.device("alice"), erasable },
    ledger,
    time: stage.clock,
    script: scriptOf("a", ...steps(note)),
    session: sessionOf(stage.roster, { a: "alice" }),
    inputs: undefined,
    onOrphan: () => undefined,
    ...(isObserved && {
      observe: ({ kind, step }: Notice) => void (kind === "computed" && trace.push(`told:${step}`)),
      progress: Object.assign(new Progress(), {
        learn: (step: string) => void trace.push(`shown:${step}`),
      }),
    }),
  }).catch((error: { code: string }) => (code = error.code));
  await stage.settle();
  return { trace: trace.join(" "), code };
}

const once = (label: string, action: () => unknown) =>
  having(compute(label, action), { once: true });

it("syncs once between two once actions, also across a shared computation", async () => {
  const { trace } = await traceOf((note) => [
    once("A", note("A")),
    once("B", note("B")),
    agreed("Shared", [], note("shared")),
    once("C", note("C")),
  ]);
  expect(trace).toMatch(/^sync A append append sync B append shared append sync C append sync/);
});

it("tells observers of an answer only after its sync", async () => {
  const { trace } = await traceOf((note) => [once("A", note("A")), once("B", note("B"))], 0, true);
  expect(trace).toMatch(/^sync A append append sync told:A shown:A B append sync told:B shown:B/);
});

it("leaves a context readable through a proxy that binds its functions", async () => {
  const bound = {
    get(target: object, key: PropertyKey, receiver: unknown): unknown {
      const value: unknown = Reflect.get(target, key, receiver);
      return typeof value === "function" ? value.bind(target) : value;
    },
  };
  const { trace } = await traceOf((note) => [
    compute("A", (context) => note(`epoch:${Reflect.get(new Proxy(context, bound), "epoch")}`)()),
  ]);
  expect(trace).toMatch(/epoch:\d/);
});

it.each<[string, (action: () => number) => ScriptNode[]]>([
  ["another action", (action) => [compute("Next", action)]],
  ["a payload", (action) => [say("Next", () => ({ text: String(action()) }))]],
  ["a sleep", () => [sleep("Next", 5)]],
  ["parallel blocks", (action) => [fork({ Next: [compute("Next", action)] })]],
  ["an abort", () => [giveUp("Enough")]],
  ["the end", () => []],
  ["a shared computation that waits", () => [agreed("Next", [], () => new Promise(() => {}))]],
  ["the abort for a shared computation", () => [agreed("Next", [], () => JSON.parse("{"))]],
])("syncs before %s", async (_, next) => {
  const { trace } = await traceOf((note) => [once("A", note("A")), ...next(note("next"))]);
  expect(trace).toMatch(/^sync A append sync/);
});

it("starts no further action if the sync fails", async () => {
  const steps = (note: (name: string) => () => number) => [
    once("A", note("A")),
    compute("Next", note("next")),
  ];
  const { trace, code } = await traceOf(steps, 3);
  expect([trace.includes("A"), trace.includes("next"), code]).toEqual([true, false, "Storage"]);
});
