/** Random choreographies whose steps have an `undo`, with cancellations, failing actions and the simulator's faults. */
import { expect, it } from "vitest";
import { changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { FORMAT } from "../../../runtime/format.ts";
import { calledScripts } from "../../../runtime/monitor/local-types.ts";
import { requiredRoles } from "../../../runtime/session/role/required-roles.ts";
import { runScenario, swarm } from "../../../runtime/simulator/index.ts";
import { faultKinds } from "../../../runtime/simulator/runs/scenario.ts";
import type { End, Trial } from "../../../runtime/simulator/index.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { checkGlobal } from "../../../dsl/check/check.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { isBlurred } from "../blurred.ts";
import { lacksCheckpoints } from "../checkpoints.ts";
import { randomCaller, randomChoreography } from "../choreography.ts";
import { players, scriptsOf } from "../play.ts";

interface Context {
  readonly self: string;
  readonly session: string;
  readonly participants: Participants;
  readonly idempotencyKey: string;
  readonly signal: AbortSignal;
}

interface Place {
  readonly role: string;
  /** Of the step's own session. */
  readonly scripts: Record<string, Script>;
  readonly isInOptionalCall: boolean;
}

interface Booking {
  readonly device: string;
  /** The sessions whose decision it must follow. */
  readonly groups: readonly string[];
  isUndone: boolean;
  isAnswered: boolean;
}

function isRequired(
  role: string,
  scripts: Place["scripts"],
  participants: Context["participants"],
) {
  return requiredRoles({ scripts, session: { participants } }).includes(role);
}

/** A service that deduplicates by the idempotency key. */
class Bookings {
  readonly all = new Map<string, Booking>();
  readonly faults: string[] = [];
  readonly clocks = new Map<string, TimeSource>();
  readonly #seed: number;

  constructor(seed: number) {
    this.#seed = seed;
  }

  book(context: Context, answer: unknown, place: Place): unknown {
    const { self, idempotencyKey: key, signal } = context;
    const chance = new Chance(this.#seed, "action", key);
    if (chance.happens(0.06)) throw new Error("sold out");
    if (this.all.get(key)?.isUndone === true)
      this.faults.push(`${self} books again after its undo`);
    const groups = isRequired(place.role, place.scripts, context.participants)
      ? [context.session, ...(place.isInOptionalCall ? [] : ["outermost"])]
      : [];
    const fresh = { device: self, groups, isUndone: false, isAnswered: false };
    const booking = this.all.get(key) ?? fresh;
    this.all.set(key, booking);
    const finish = () => ((booking.isAnswered ||= !signal.aborted), answer);
    const time = this.clocks.get(self);
    if (time === undefined || chance.happens(0.7)) return finish();
    const due = time.epoch() + chance.between(1, 3);
    return new Promise((resolve) => time.at(due, () => resolve(finish())));
  }

  undo({ self, idempotencyKey: key }: Context): void {
    const booking = this.all.get(key);
    if (booking === undefined) return void this.faults.push(`${self} undoes what it never booked`);
    booking.isUndone = true;
  }

  /** The sessions in which required roles both kept and undid actions whose answers they waited for. */
  splits(required: readonly string[]): string[] {
    const answered = [...this.all.values()].filter(({ isAnswered }) => isAnswered);
    return [...new Set(answered.flatMap(({ groups }) => groups))].flatMap((group) => {
      const own = answered.filter(
        ({ groups, device }) => groups.includes(group) && required.includes(device),
      );
      const having = (isUndone: boolean) =>
        own.filter((each) => each.isUndone === isUndone).map(({ device }) => device);
      const [kept, undone] = [having(false), having(true)];
      const isSplit = kept.length > 0 && undone.length > 0;
      return isSplit ? `in ${group}, ${kept.join()} kept, ${undone.join()} undid` : [];
    });
  }
}

function withUndo(script: Script, bookings: Bookings, seed: number, place: Place): Script {
  const changed = (node: ScriptNode): ScriptNode => {
    const chance = new Chance(seed, "step", node.label ?? "");
    const timed = "within" in node ? { ...node, within: chance.between(4, 30) } : node;
    if (timed.instruction === "RunSubProtocol") {
      const isOptional = "each" in timed || new Chance(seed, "call", timed.label).happens(0.6);
      const callee = withUndo(timed.script, bookings, seed, {
        role: timed.script.role,
        scripts: calledScripts(place.scripts, timed.label),
        isInOptionalCall: place.isInOptionalCall || isOptional,
      });
      return { ...timed, script: callee, ...(isOptional && { onAbort: "absent" }) };
    }
    const field = { Compute: "action", WriteToLedger: "payload" }[timed.instruction as string];
    const isOwn = field === "action" ? !("given" in timed) : !("pins" in timed);
    if (field === undefined || !isOwn || chance.happens(0.4)) return timed;
    const action = Reflect.get(timed, field) as (context: Context) => unknown;
    return {
      ...timed,
      once: true,
      [field]: (context: Context) => bookings.book(context, action(context), place),
      undo: (context: Context) => bookings.undo(context),
    } as ScriptNode;
  };
  return { ...script, format: FORMAT, steps: changedBody(script.steps, (b) => b.map(changed)) };
}

function programOf(seed: number, withCheckpoints: boolean) {
  for (let attempt = 0; ; attempt += 1) {
    const global = (seed % 2 === 0 ? randomChoreography : randomCaller)(seed * 64 + attempt);
    const isValid = checkGlobal(global).length === 0 && !isBlurred(global);
    if (isValid && !lacksCheckpoints(global, withCheckpoints)) return global;
  }
}

function faultsIn(
  ends: readonly End[],
  required: readonly string[],
  bookings: Bookings,
  isCutOff: boolean,
): string[] {
  const own = ends
    .filter(({ role, error }) => required.includes(role) && error?.reason !== "InDoubt")
    .map(({ device }) => device);
  return [
    ...bookings.faults,
    ...bookings.splits(own),
    ...ends.flatMap(({ device, error }) => {
      const left = [...bookings.all.values()].filter((b) => b.device === device && !b.isUndone);
      if (error?.reason === "InDoubt")
        return isCutOff ? [] : `${device} stays in doubt, with all peers online`;
      const isSilent = error !== undefined && error.reason !== "CompletedElsewhere";
      return isSilent && left.length > 0 ? `${device} left a booking: ${error.message}` : [];
    }),
  ];
}

it.for([false, true])(
  "keeps all side effects or undoes all (checkpoints: %s)",
  async (withCheckpoints) => {
    const first = seedOfRun();
    const seen = new Set<string>();
    for (
      let seed = first;
      seed < first + Number(process.env["PROGRAMS"] ?? sized(60, 3000));
      seed++
    ) {
      const [global, bookings, chance] = [
        programOf(seed, withCheckpoints),
        new Bookings(seed),
        new Chance(seed, "end"),
      ];
      const plain = scriptsOf(global, withCheckpoints);
      const scripts = Object.fromEntries(
        Object.entries(plain).map(([role, script]) => [
          role,
          withUndo(script, bookings, seed, { role, scripts: plain, isInOptionalCall: false }),
        ]),
      );
      const participants = Object.fromEntries(
        Object.entries(players).filter(([r]) => r in scripts),
      );
      const trial: Trial = {
        scripts,
        begin: () => ({
          participants,
          inputs: ({ id }, time) => (bookings.clocks.set(id, time), {}),
          cancels: () => (chance.happens(0.1) ? chance.below(8) : undefined),
        }),
      };
      // A role that cannot record its abort resumes later, which takes a `Home`.
      const faults = faultKinds.filter((kind) => kind !== "corrupt" && kind !== "full");
      const scenario = swarm(seed, { devices: 5, threshold: 5, faults });
      const { ends, broken, trace } = await runScenario(trial, scenario);
      const required = Object.keys(scripts).filter((role) =>
        isRequired(role, scripts, participants),
      );
      const story = trace.map(({ epoch, device, text }) => `${epoch} ${device} ${text}`).join("; ");
      // A fault can outlast the 300 epochs for which a simulated role waits in doubt.
      const isCutOff = trace.some(
        ({ epoch, text }) => epoch >= 300 && /again$|^can receive|^resumes|^restarts/.test(text),
      );
      const others = broken
        .filter(({ property }) => property !== "reasons")
        .map(({ what }) => what);
      expect(
        [...faultsIn(ends, required, bookings, isCutOff), ...others],
        `${seed}: ${global.session}\n${story}`,
      ).toEqual([]);
      for (const { isUndone } of bookings.all.values()) seen.add(isUndone ? "undone" : "kept");
    }
    expect([...seen].toSorted()).toEqual(["kept", "undone"]);
  },
);
