/** Random choreographies whose steps have an `undo`, with cancellations, failing actions and the simulator's faults. */
import { expect, it } from "vitest";
import { changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { FORMAT } from "../../../runtime/format.ts";
import { Confirmation } from "../../../runtime/session/finish/confirmation.ts";
import { faultKinds, runScenario, swarm } from "../../../runtime/simulator/index.ts";
import type { End, Trial } from "../../../runtime/simulator/index.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { checkGlobal } from "../../../dsl/check/check.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { isBlurred } from "../blurred.ts";
import { randomChoreography } from "../choreography.ts";
import { players, scriptsOf } from "../play.ts";

interface Context {
  readonly self: string;
  readonly idempotencyKey: string;
  readonly signal: AbortSignal;
  readonly device: { readonly time: TimeSource };
}

/** A service that deduplicates by the idempotency key. */
class Bookings {
  readonly all = new Map<string, { device: string; isUndone: boolean; isAnswered: boolean }>();
  readonly faults: string[] = [];
  readonly #seed: number;

  constructor(seed: number) {
    this.#seed = seed;
  }

  book(context: Context, answer: unknown): unknown {
    const { self, idempotencyKey: key, signal, device } = context;
    const chance = new Chance(this.#seed, "action", key);
    if (chance.happens(0.06)) throw new Error("sold out");
    if (this.all.get(key)?.isUndone === true)
      this.faults.push(`${self} books again after its undo`);
    const booking = this.all.get(key) ?? { device: self, isUndone: false, isAnswered: false };
    this.all.set(key, booking);
    const finish = () => ((booking.isAnswered ||= !signal.aborted), answer);
    if (chance.happens(0.7)) return finish();
    const due = device.time.epoch() + chance.between(1, 3);
    return new Promise((resolve) => device.time.at(due, () => resolve(finish())));
  }

  undo({ self, idempotencyKey: key }: Context): void {
    const booking = this.all.get(key);
    if (booking === undefined) return void this.faults.push(`${self} undoes what it never booked`);
    booking.isUndone = true;
  }

  /** Of the actions whose answers the device waited for. */
  count(device: string, isUndone: boolean): number {
    return [...this.all.values()].filter(
      (each) => each.device === device && each.isAnswered && each.isUndone === isUndone,
    ).length;
  }
}

function withUndo(script: Script, bookings: Bookings, seed: number): Script {
  const changed = (node: ScriptNode): ScriptNode => {
    const chance = new Chance(seed, "step", node.label ?? "");
    const timed = "within" in node ? { ...node, within: chance.between(4, 30) } : node;
    if (timed.instruction === "RunSubProtocol")
      return { ...timed, script: withUndo(timed.script, bookings, seed) };
    const field = { Compute: "action", WriteToLedger: "payload" }[timed.instruction as string];
    const isOwn = field === "action" ? !("given" in timed) : !("pins" in timed);
    if (field === undefined || !isOwn || chance.happens(0.4)) return timed;
    const action = Reflect.get(timed, field) as (context: Context) => unknown;
    return {
      ...timed,
      once: true,
      [field]: (context: Context) => bookings.book(context, action(context)),
      undo: (context: Context) => bookings.undo(context),
    } as ScriptNode;
  };
  return { ...script, format: FORMAT, steps: changedBody(script.steps, (b) => b.map(changed)) };
}

function programOf(seed: number) {
  for (let attempt = 0; ; attempt += 1) {
    const global = randomChoreography(seed * 64 + attempt);
    const text = JSON.stringify(global.steps);
    // A failed optional call is undone whatever the session's outcome.
    if (checkGlobal(global).length === 0 && !isBlurred(global) && !text.includes("onAbort"))
      return global;
  }
}

function faultsIn(ends: readonly End[], required: readonly string[], bookings: Bookings): string[] {
  const own = ends.filter(({ role }) => required.includes(role));
  const having = (isUndone: boolean) =>
    own.filter(({ device }) => bookings.count(device, isUndone) > 0).map(({ role }) => role);
  const [kept, undone] = [having(false), having(true)];
  return [
    ...bookings.faults,
    ...(kept.length > 0 && undone.length > 0
      ? [`${kept.join()} kept, ${undone.join()} undid`]
      : []),
    ...ends.flatMap(({ device, error }) => {
      const left = [...bookings.all.values()].filter((b) => b.device === device && !b.isUndone);
      if (error?.reason === "InDoubt") return `${device} stays in doubt, with all peers online`;
      const isSilent = error !== undefined && error.reason !== "CompletedElsewhere";
      return isSilent && left.length > 0 ? `${device} left a booking: ${error.message}` : [];
    }),
  ];
}

it("keeps all side effects of a session or undoes all", async () => {
  const first = seedOfRun();
  const seen = new Set<string>();
  for (
    let seed = first;
    seed < first + Number(process.env["PROGRAMS"] ?? sized(60, 3000));
    seed++
  ) {
    const [global, bookings, chance] = [
      programOf(seed),
      new Bookings(seed),
      new Chance(seed, "end"),
    ];
    const plain = Object.entries(scriptsOf(global));
    const scripts = Object.fromEntries(plain.map(([r, s]) => [r, withUndo(s, bookings, seed)]));
    const participants = Object.fromEntries(Object.entries(players).filter(([r]) => r in scripts));
    const trial: Trial = {
      scripts,
      begin: () => ({
        participants,
        inputs: (_, time) => ({ time }),
        cancels: () => (chance.happens(0.1) ? chance.below(8) : undefined),
      }),
    };
    // A role that cannot record its abort resumes later, which takes a `Home`.
    const faults = faultKinds.filter((kind) => kind !== "corrupt" && kind !== "full");
    const scenario = swarm(seed, { devices: 5, threshold: 5, faults });
    const { ends, broken, trace } = await runScenario(trial, scenario);
    const env = { scripts, session: { participants }, device: { id: "" } };
    const confirmation = new Confirmation(env as never);
    const required = Object.keys(scripts).filter((r) => r !== "f" && !confirmation.isOptional(r));
    const story = trace.map(({ epoch, device, text }) => `${epoch} ${device} ${text}`).join("; ");
    const others = broken.filter(({ property }) => property !== "reasons").map(({ what }) => what);
    expect(
      [...faultsIn(ends, required, bookings), ...others],
      `${seed}: ${global.session}\n${story}`,
    ).toEqual([]);
    for (const { isUndone } of bookings.all.values()) seen.add(isUndone ? "undone" : "kept");
  }
  expect([...seen].toSorted()).toEqual(["kept", "undone"]);
});
