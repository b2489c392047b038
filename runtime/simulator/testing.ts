/** Devices for tests: from a protocol to its result, in a world without networks, disks and clocks. */
import { present } from "../../dsl/present.ts";
import type { Duration } from "../../dsl/duration.ts";
import { ProtocolError } from "../../dsl/errors.ts";
import type { Blame } from "../../dsl/errors.ts";
import type { Passing } from "../../dsl/passing.ts";
import type { GivenParams, Protocol } from "../../dsl/protocol.ts";
import type { Participants } from "../../dsl/role.ts";
import { openingParams, requireProtocol, requireRoles } from "../session/open/arguments.ts";
import type { Notice } from "../session/observe/notices.ts";
import type { Device } from "../event/device.ts";
import type { AccountKeeper } from "../membership/keeper.ts";
import type { TimeSource } from "../time/time-source.ts";
import { epochsOf } from "../time/durations.ts";
import { wallClock } from "../time/wall-clock.ts";
import { trialOf, withActions } from "./trial.ts";
import type { Waiter } from "./world/role.ts";
import { Simulation } from "./world/simulation.ts";
import { disagreement } from "../session/finish/result-check.ts";
import { sameValue } from "../value/canonical.ts";
import { namesResult } from "./runs/properties.ts";
import type { End, Trial } from "./trial.ts";

/** What a session is about, who plays what, and what each device brings, by its id and its keeper of the account. */
export type Play<Params, Who, Brought, Actions = unknown> = Passing<Actions> & {
  readonly participants: Who;
  /** The participants share no account: the session gets a private ledger. */
  readonly parties?: boolean;
  /** How much real time an action may take, such as a query of a slow database: a duration, or seconds. Defaults to `"2s"`. */
  readonly actionTimeout?: number | Duration;
  /** After so many iterations of a stream, the session is cancelled. Defaults to 20, or to 1,000 if the stream has an exit. */
  readonly streamIterations?: number;
} & (object extends Params ? { readonly params?: Params } : { readonly params: Params }) &
  (unknown extends Brought
    ? { readonly inputs?: undefined }
    : { readonly inputs: (device: string, keeper: AccountKeeper) => Brought });

export interface Played<Result> {
  /** What the session ended with, the same on all devices. */
  readonly result: Result;
  /** How long it took. */
  readonly epochs: number;
  /** Who was caught cheating on the way, with evidence. */
  readonly blamed: readonly Blame[];
  /** What the devices did, one after the other. */
  readonly events: readonly Notice[];
}

/** Devices of one account. */
export interface Fleet {
  /** Runs a session on all devices that take part. @throws ProtocolError where one of them gave up; `Disagreement` if their results differ */
  readonly play: <
    Params,
    Who extends Participants,
    Brought,
    Result,
    Input = unknown,
    Actions = unknown,
  >(
    protocol: Protocol<Params, Who, Brought, Result, Input, Actions>,
    play: NoInfer<Play<GivenParams<Params, Input>, Who, Brought, Actions>>,
  ) => Promise<Played<Result>>;
}

/** Simulated devices of these ids: the same calls give the same run, to the last byte. */
export function fleet(...devices: readonly string[]): Fleet {
  function play<Params, Who extends Participants, Brought, Result>(
    protocol: Protocol<Params, Who, Brought, Result>,
    played: AnyPlay,
  ): Promise<Played<Result>>;
  // The boundary between data and types: all roles return what the protocol does.
  async function play(
    protocol: Pick<
      Protocol<unknown, Participants, unknown, unknown>,
      "name" | "params" | "roles" | "scripts"
    >,
    {
      participants,
      params,
      inputs,
      actions,
      parties = false,
      actionTimeout = 2,
      streamIterations,
    }: AnyPlay,
  ): Promise<Played<unknown>> {
    requireProtocol(protocol);
    requireRoles(protocol, participants);
    const given = openingParams(protocol, params ?? {});
    const events: Notice[] = [];
    const simulation = new Simulation(1, {
      patience: patience(actionTimeout),
      notice: (notice) => void events.push(notice),
    });
    simulation.addAccountWithDevices(devices);
    const begin = () => ({
      participants,
      params: given,
      inputs: ({ id }: Device, _: TimeSource, keeper: AccountKeeper) => inputs?.(id, keeper),
    });
    const scripts = withActions(protocol.scripts, actions);
    const trial = trialOf({ scripts, begin, parties, ...present({ streamIterations }) });
    const roles = await simulation.start(trial);
    const ends = await simulation.run(roles);
    const errors = ends.flatMap(({ error }) => error ?? []);
    if (errors[0] !== undefined) throw withOrigin(errors[0], errors);
    if (ends.length < roles.length) throw neverOver(simulation.waiting(), protocol.name);
    requireOneResult(ends, protocol);
    const [{ result, blamed = [] } = { result: undefined }] = ends;
    return { result, epochs: simulation.scheduler.epoch, blamed, events };
  }
  return { play };
}

/** A device that only heard of an abort does not know why. Its error gets that of the device that failed as `cause`. */
function withOrigin(error: ProtocolError, all: readonly ProtocolError[]): ProtocolError {
  const cause = all.find(({ code }) => code !== "Aborted");
  if (error.code !== "Aborted" || error.cause !== undefined || cause === undefined) return error;
  const { code, reason, detail, what, todo, where, blamed, missing } = error;
  return new ProtocolError({ code, reason, detail, what, todo, where, blamed, missing, cause });
}

/** Also covers what devices do not compare themselves: format 1 scripts, and secrets that they cannot seal. */
function requireOneResult(
  ends: readonly End[],
  protocol: Pick<Trial, "scripts"> & { readonly name: string },
): void {
  const [first, ...others] = ends.filter(({ role }) => namesResult(protocol, role));
  const differing = others.filter(({ result }) => !sameValue(result, first?.result));
  if (first === undefined || differing.length === 0) return;
  throw disagreement(
    first.device,
    differing.map(({ device }) => device),
    { protocol: protocol.name },
  );
}

interface AnyPlay {
  readonly streamIterations?: number;
  readonly actionTimeout?: number | Duration;
  readonly parties?: boolean;
  readonly participants: Participants;
  readonly params?: unknown;
  readonly actions?: unknown;
  readonly inputs?: ((device: string, keeper: AccountKeeper) => unknown) | undefined;
}

/** Counts in short turns of the event loop: what was at work could have answered, even if the process was blocked. */
function patience(timeout: number | Duration): (isOver: () => void) => () => void {
  const seconds = epochsOf("actionTimeout", timeout, wallClock({ epochMs: 1000 }));
  return (isOver) => {
    const time = wallClock({ epochMs: 50 });
    let cancel = (): void => undefined;
    const wait = (turns: number): void => {
      cancel = time.at(time.epoch() + 1, () => (turns <= 0 ? isOver() : wait(turns - 1)));
    };
    wait(seconds * 20);
    return () => cancel();
  };
}

/** Nothing is left to happen, no deadline either: only an action of the author's can be waited for. */
function neverOver([waiter]: readonly Waiter[], protocol: string): ProtocolError {
  if (waiter === undefined) throw new TypeError("a role that has not ended waits for something");
  const { device, role, step } = waiter;
  return new ProtocolError({
    code: "ActionFailed",
    what: "the action never returned, and no other step can run",
    todo: "Make the action return, change the test's inputs, or give a slow action more time with actionTimeout",
    where: { protocol, device, role, step },
  });
}
