/** The options and the handle of one device's part in a session. */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Duration } from "../../../dsl/model/duration.ts";
import type { PublicPackage } from "../../../dsl/model/keys.ts";
import type { PassingSome } from "../../../dsl/model/actions-option.ts";
import type { HistoryEntry } from "../../../dsl/application/history.ts";
import type { Prompt, Values } from "../../../dsl/application/prompt.ts";
import type { Session } from "../../event/session.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import type { Orphan } from "../journal/orphan.ts";
import type { Notice } from "../observe/notices.ts";
import type { Progress, FollowedRun } from "../observe/progress.ts";
import type { Outcome } from "../run/outcome-type.ts";

/** The outcomes of the roles that a device played. @tier advanced */
export type OutcomesByRole<Scripts extends ScriptsByRole> = {
  readonly [Role in keyof Scripts]?: Outcome<Scripts[Role]>;
};

/**
 * This device's options for a session. `About` is the extra data that `onOrphan` receives with each
 * orphan.
 * @tier advanced
 */
export type Joining<Inputs, Result, About = unknown, Actions = unknown> = {
  /** Cancels this device's roles. A string reason is written to the ledger, where every participant can read it. */
  readonly signal?: AbortSignal;
  /**
   * Stores the result before this device completes its roles. If the device stops before completing and joins again, it
   * is called again with the same result.
   */
  readonly save?: (result: Result) => Awaitable<void>;
  /**
   * Receives each action of this session whose answer is in no result: a `once` action if the
   * session fails, and any action that answers after its step is over. It replaces the device's
   * `onOrphan` for this run.
   */
  readonly onOrphan?: ((orphan: Orphan & About) => Awaitable<void>) | undefined;
  /**
   * In a session with `expires`, waits for required events until it expires, whatever the steps'
   * `within`. Unlike `pace`, it lengthens no `wait` step. At the end, this device does not wait for
   * devices that never took part.
   */
  readonly untilExpiry?: boolean;
  /** The epoch from which a `wait` step counts, if that is before this device reaches it. @internal */
  readonly sleepsSince?: () => number | undefined;
  /** Called before anything of the run is written. Its error rejects the run's `result`. @internal */
  readonly beforeOpening?: () => void;
  /**
   * How long this device waits after its last step for its peers to confirm that they hold the same events and values. By
   * default, as long as those steps' `within`. If a peer is silent for longer, an equivocation can go unnoticed here.
   */
  readonly confirmWithin?: number | Duration;
  /**
   * The public package of each key in the choreography's header that belongs to a contact's account, by the key's name.
   * A starter pins it. An invited device declines a session with another public key.
   */
  readonly keys?: Readonly<Record<string, PublicPackage>> | undefined;
} & (unknown extends Inputs
  ? { readonly inputs?: undefined }
  : {
      /** This device's private inputs, of the choreography's `device` type. They are never sent. */
      readonly inputs: Inputs;
    }) &
  PassingSome<Actions>;

export type RunOptions<Result> = Pick<
  Joining<unknown, Result>,
  | "signal"
  | "save"
  | "onOrphan"
  | "untilExpiry"
  | "sleepsSince"
  | "beforeOpening"
  | "confirmWithin"
  | "keys"
> & {
  readonly inputs?: unknown;
  readonly actions?: unknown;
  /**
   * The progress tracker of a run that was returned before its session began. Its creator must end
   * it.
   */
  readonly progress?: Progress | undefined;
};

/** The options of a new session: its params, its participants, and this device's own options. @tier everyday */
export type Starting<Params, Who, Inputs, Result, Actions = unknown> = Joining<
  Inputs,
  Result,
  unknown,
  Actions
> & {
  readonly participants: Who;
  /**
   * The time at which every unfinished role aborts: a duration from the start such as `"1h"`, or an
   * absolute epoch. By default, the session never expires.
   */
  readonly expires?: number | Duration;
  /**
   * Multiplies every wait and deadline, for devices that are seldom online together. For example, 3600 turns seconds
   * into hours.
   */
  readonly pace?: number;
  /** Encrypts the session of a built-in protocol, as an application's always is on an account. @internal */
  readonly isEncrypted?: boolean;
} & (object extends Params ? { readonly params?: Params } : { readonly params: Params });

/** A session that this device is running. @tier everyday */
export interface SessionRun<Result> extends Pick<FollowedRun, "events"> {
  /** While `start` still waits for the sealing key of a device that has just joined, reading its `id` throws and cancels the start. */
  readonly session: Session;
  /**
   * The session's result, the same on all devices unless it is private. It rejects with a `ProtocolError` that gives the
   * step, the cause and any blame.
   */
  readonly result: Promise<Result>;
  /** Returns the most recent progress notice of this device's roles. */
  readonly latest: () => Notice | undefined;
  /** Aborts this device's roles. The reason is written to the ledger, where every participant can read it. */
  readonly cancel: (reason?: string) => void;
}

/**
 * The handle that `start` and `join` return: a {@link SessionRun} with its prompts.
 * @tier everyday
 */
export interface PromptingRun<Result, Asked = Prompt, Known = Values, Entry = HistoryEntry>
  extends SessionRun<Result>, FollowedRun<Asked, Known, Entry> {}
