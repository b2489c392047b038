/**
 * `fleet`, the helper for unit tests: it runs a protocol on simulated devices, without a real
 * network, disk or clock.
 */
import type { Complete, Generated, RequiredIn } from "../../dsl/application/arguments-type.ts";
import type { Awaitable } from "../../dsl/model/action.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import type { Duration } from "../../dsl/model/duration.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Blame } from "../../dsl/errors/errors.ts";
import type { Passing } from "../../dsl/model/actions-option.ts";
import type { HistoryIn } from "../../dsl/application/history.ts";
import type { PromptsIn, ValuesIn } from "../../dsl/application/prompt.ts";
import type { GivenParams, Protocol } from "../../dsl/application/protocol.ts";
import type { PublicPackage } from "../../dsl/model/keys.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { scriptFacts } from "../interpreter/script-facts.ts";
import type { Joining } from "../session/host/run.ts";
import type { Notice } from "../session/observe/notices.ts";
import type { AccountKeeper } from "../membership/keeper.ts";
import type { FleetRun } from "./fleet/device-run.ts";
import type { AnyProtocol, AnyStart } from "./fleet/fleet-world.ts";
import { FleetWorld, trialFor } from "./fleet/fleet-world.ts";
import { trialOf, withActions } from "./trial.ts";
import { Dealer } from "./world/dealer.ts";
import { patienceOf } from "./world/real-work.ts";
import type { Waiter } from "./world/role.ts";
import { Simulation } from "./world/simulation.ts";
import { disagreement } from "../session/finish/result-check.ts";
import { sameValue } from "../value/canonical.ts";
import { namesResult } from "./runs/properties.ts";
import type { Dealing, End, Trial } from "./trial.ts";

export { ProtocolError } from "../../dsl/errors/errors.ts";
export type { RoleActions } from "../../dsl/model/actions-option.ts";
export { ask } from "../session/actions/ask.ts";
export type { FleetRun };
export { runScenario } from "./runs/run-scenario.ts";
export { swarm } from "./runs/swarm.ts";
export { trialOf };
// Exported through index.ts, so that the declaration files of a user's project can also name the
// simulation types that `Trial` refers to.
export type { Trial } from "./index.ts";

/**
 * The options that `play` and `start` share: the session's participants (`Who`), params, actions
 * and each device's private inputs (`Brought`).
 */
type Setup<Params, Who, Brought, Actions> = Passing<Actions> & {
  /** The device that plays each role, or a list of devices for a family. */
  readonly participants: Who;
  /** Set this if the participants share no account. The session then gets a private ledger. */
  readonly parties?: boolean;
  /**
   * The device that acts as the server, like `serve` with a store. Its outcome decides which steps
   * are undone. The other devices are its clients, with persistent storage.
   */
  readonly server?: string;
  /**
   * How much real time an action may take, such as a query of a slow database: a duration, or
   * seconds. Defaults to `"2s"`.
   *
   * - In `start`, virtual time then moves on without the action. Pass 0 to keep an action pending
   *   while time passes.
   * - In `play`, a slower action fails. If it has read its `signal`, virtual time moves on instead.
   */
  readonly actionTimeout?: number | Duration;
} & (object extends Params
    ? {
        /** The session's public parameters. */
        readonly params?: Params;
      }
    : {
        /** The session's public parameters. */
        readonly params: Params;
      }) &
  (unknown extends Brought
    ? { readonly inputs?: undefined }
    : {
        /** Returns a device's private inputs, which its actions read as `device`. */
        readonly inputs: (device: string, keeper: AccountKeeper) => Brought;
      });

/** The options of `play`. @tier everyday */
export type Play<Params, Who, Brought, Actions = unknown> = Setup<Params, Who, Brought, Actions> & {
  /**
   * The session is cancelled after this many iterations of a stream, which is an unbounded loop.
   * Defaults to 20, or to 1,000 if the stream has an exit.
   */
  readonly streamIterations?: number;
};

/** The options that only `start` has, which control how a session ends. */
interface Ending<Result> extends Pick<Joining<unknown, Result>, "confirmWithin"> {
  /** Stores the result: on the `server`, or else on each device. A `server` without a role saves nothing. */
  readonly save?: (result: Result, device: string) => Awaitable<void>;
  /**
   * The server's response to a failed action, as in `serve`. It needs a `server`, whose run has
   * `stalled`, `retry` and `cancel`. By default, a session stalls after a commit point, or if the
   * server plays every role. Pass `"stall"` for one that `service.start` begins for clients.
   */
  readonly onFailure?: "abort" | "stall" | undefined;
}

/** The device ids in a role's entry of `participants`, which is one id or a list. */
type IdsIn<Players> = Players extends readonly (infer Id extends string)[] ? Id : Players & string;

/** The result of a fleet's `play`. @tier everyday */
export interface Played<Result> {
  /**
   * The session's result, which is the same on all devices. If results are private, it is that of the first role in
   * `returns`. The runs of `start` have each device's.
   */
  readonly result: Result;
  /** The session's duration in simulated epochs. */
  readonly epochs: number;
  /** The accusations against devices that misbehaved during the session, with evidence. */
  readonly blamed: readonly Blame[];
  /** The notices of all devices, in the order in which they occurred. */
  readonly events: readonly Notice[];
}

/**
 * The simulated devices of one account, as created by `fleet`.
 *
 * The type parameters of `play` and `start` are all inferred. `Who` is the protocol's participants,
 * `Cast` those that were passed, `Brought` a device's private inputs, and `Input` the params before
 * parsing. The others improve compiler errors: `Digest` detects a choreography passed in place of
 * its generated protocol, and `Given` and `Needed` name the missing options.
 * @tier everyday
 */
export interface Fleet {
  /**
   * Runs a session to its end on all participating devices, and returns its result.
   * @throws ProtocolError if a device aborted; `Disagreement` if the devices' results differ
   */
  readonly play: <
    Params,
    Who extends Participants,
    Brought,
    Result,
    Input = unknown,
    Actions = unknown,
    Digest = string,
    Given extends PropertyKey = string,
    Needed = RequiredIn<Play<GivenParams<Params, Input>, Who, Brought, Actions>>,
  >(
    protocol: Generated<Protocol<Params, Who, Brought, Result, Input, Actions>, Digest>,
    play: Complete<Needed, Given> &
      NoInfer<Play<GivenParams<Params, Input>, Who, Brought, Actions>>,
  ) => Promise<Played<Result>>;
  /**
   * Starts a session, and returns each participant's run. Actions may be `ask`. While a prompt is
   * open, only `skip` advances time. Otherwise time also advances while the test awaits a run.
   */
  readonly start: <
    Params,
    Who extends Participants,
    Brought,
    Result,
    const Cast extends Who,
    Input = unknown,
    Actions = unknown,
    Digest = string,
    Given extends PropertyKey = string,
    Needed = RequiredIn<
      Setup<GivenParams<Params, Input>, unknown, Brought, Actions> & Ending<Result>
    >,
  >(
    protocol: Generated<Protocol<Params, Who, Brought, Result, Input, Actions>, Digest>,
    options: Complete<Needed, Given> &
      NoInfer<Setup<GivenParams<Params, Input>, unknown, Brought, Actions> & Ending<Result>> & {
        readonly participants: Cast;
      },
  ) => Promise<{
    /** The {@link FleetRun} of each participant, by its device id. */
    readonly runs: Readonly<
      Record<
        IdsIn<Cast[keyof Cast]>,
        FleetRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>>
      >
    >;
  }>;
  /**
   * Advances the time of the started sessions by a duration, by seconds or to a date, and runs
   * everything that is due meanwhile. Time starts at 0, in 1970, so skip to a date before `start`
   * if the contract has dates. The call does not return while a stream runs without any wait.
   */
  readonly skip: (duration: number | Duration | Date) => Promise<void>;
  /** Stops a device's process, as closing its page does. Its storage is kept. */
  readonly stop: (device: string) => Promise<void>;
  /** Stops a device if it is running, and starts it again. Its runs resume, with new prompts. */
  readonly restart: (device: string) => Promise<void>;
  /**
   * Disconnects a device, which keeps running. An offline client accepts answers to open prompts,
   * but starts no action.
   */
  readonly offline: (device: string) => Promise<void>;
  /** Reconnects a device after `offline`. */
  readonly online: (device: string) => Promise<void>;
}

/** The {@link Fleet} that `fleet` returns, which can also deal threshold keys. @tier everyday */
export interface FleetWithKeys extends Fleet {
  /**
   * Deals one of the header's `keys`, and returns its public package, for example to encrypt to its `groupKey`. A second
   * call reshares the key. Without any, each session's families hold the key, with a majority as its threshold.
   */
  readonly dealKey: (name: string, dealing: Dealing) => PublicPackage;
}

/**
 * Creates simulated devices with the given ids, for tests. The simulation is deterministic: the
 * same calls give the same run, byte for byte.
 * @tier everyday
 * @example
 * ```ts run
 * import assert from "node:assert";
 * import { fleet } from "aura-choreography/testing";
 * import { checkout } from "./generated/checkout.protocol.js";
 *
 * const { result } = await fleet("ann", "store").play(checkout, {
 *   participants: { customer: "ann", shop: "store" },
 *   actions: {
 *     customer: { Order: () => ({ item: "tea" }) },
 *     shop: { Confirm: ({ Order }) => `${Order.item} is on its way` },
 *   },
 * });
 * assert.equal(result, "tea is on its way");
 * ```
 */
// The rest parameter is not readonly, which would make `Parameters<typeof fleet>` `never`.
export function fleet(...devices: string[]): FleetWithKeys;
// The implementation is untyped. The overload is sound because all roles return the protocol's
// result.
export function fleet(...devices: readonly string[]): Record<keyof FleetWithKeys, unknown> {
  let made: FleetWorld | undefined;
  const dealer = new Dealer(devices);
  const world = (): FleetWorld => (made ??= new FleetWorld(devices, dealer));
  return {
    play: (protocol: AnyProtocol, options: AnyPlay) => play(devices, dealer, protocol, options),
    dealKey: (name: string, dealing: Dealing) => dealer.reshare(name, dealing),
    start: async (protocol: AnyProtocol, options: AnyStart) => ({
      runs: await world().start(protocol, options),
    }),
    skip: (duration: number | Duration | Date) => world().skip(duration),
    stop: (id: string) => world().stop(id),
    restart: (id: string) => world().restart(id),
    offline: (id: string) => world().setOnline(id, false),
    online: (id: string) => world().setOnline(id, true),
  };
}

/**
 * After this epoch, replicas stop their periodic sync, so that a sleep of a month costs no work.
 */
const HEARTBEATS_UNTIL = 10_000;

/** Implements `Fleet.play`. Each call runs in a fresh simulation. */
async function play(
  devices: readonly string[],
  dealer: Dealer,
  protocol: AnyProtocol,
  options: AnyPlay,
): Promise<Played<unknown>> {
  const { actions, actionTimeout = 2, streamIterations } = options;
  if (options.onFailure === "stall")
    throw new ProtocolError({
      code: "InvalidInput",
      what: "play cannot retry or cancel a stalled session",
      todo: "Use start, or remove onFailure",
    });
  const trial = trialOf({
    ...trialFor(protocol, options, () => withActions(protocol.scripts, actions)),
    ...present({ streamIterations }),
  });
  const events: Notice[] = [];
  const patience = patienceOf(actionTimeout);
  const simulation = new Simulation(1, {
    dealer,
    patience,
    signalPatience: patience,
    notice: (notice) => void events.push(notice),
  });
  simulation.addAccountWithDevices(devices);
  const roles = await simulation.start(trial);
  const early = await simulation.run(roles, HEARTBEATS_UNTIL);
  if (early.length < roles.length && !simulation.scheduler.isIdle) simulation.perfect();
  const ends = await simulation.run(roles);
  const errors = ends.flatMap(({ error }) => error ?? []);
  if (errors[0] !== undefined) throw withOrigin(errors[0], errors);
  if (ends.length < roles.length) throw hangError(simulation.waiting(), protocol.name);
  requireOneResult(ends, protocol);
  const [owner] = Object.values(protocol.scripts).flatMap(
    (each) => scriptFacts(each).resultOwners ?? [],
  );
  const { result, blamed = [] } = ends.find(({ role }) => role === owner) ?? ends[0] ?? {};
  return { result, epochs: simulation.scheduler.epoch, blamed, events };
}

/**
 * Adds the error of the device that failed as the `cause` of an `Aborted` error, which by itself
 * does not explain the failure.
 */
function withOrigin(error: ProtocolError, all: readonly ProtocolError[]): ProtocolError {
  const cause = all.find(({ code }) => code !== "Aborted");
  if (error.code !== "Aborted" || error.cause !== undefined || cause === undefined) return error;
  const { code, reason, detail, what, todo, where, blamed, missing } = error;
  return new ProtocolError({ code, reason, detail, what, todo, where, blamed, missing, cause });
}

/**
 * Throws `Disagreement` if the results differ. This also covers cases that devices do not compare
 * themselves: the built-in protocols, and secrets that they cannot seal.
 */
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

interface AnyPlay extends AnyStart {
  readonly streamIterations?: number;
}

/**
 * Builds the error for a session that hangs with no deadline pending, which only an action that
 * never returns can cause.
 */
function hangError([waiter]: readonly Waiter[], protocol: string): ProtocolError {
  if (waiter === undefined) throw new TypeError("a role has neither ended nor begun to wait");
  const { device, role, step } = waiter;
  return new ProtocolError({
    code: "ActionFailed",
    what: "the action never returned, and no other step can run",
    todo: "Make the action return, change the test's inputs, or give a slow action more time with actionTimeout",
    where: { protocol, device, role, step },
  });
}
