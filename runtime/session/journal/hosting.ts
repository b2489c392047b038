/**
 * Defines how the hosts (a device, a server, a client) differ: their storage and retry settings,
 * and their outcome rule. That rule says whose records (the ledger events that say how a role
 * ended) decide whether side effects are kept or undone. `docs/reference/failures.md` has a row for
 * each preset.
 */
import type { drive } from "../../task.ts";
import type { SharedRun } from "./shared-run.ts";

/**
 * The outcome rule of a served session: side effects are kept or undone according to how the
 * server's roles end. If the server plays no role, the clients' records decide.
 */
export interface ServerRule {
  readonly decider: "server";
  /** The server's id among the participants. */
  readonly server: string;

  /**
   * Returns the state of the server's roles, or `undefined` if this host knows no more than the
   * ledger shows.
   */
  readonly serverState?: () => ServerState | undefined;
  /** On the server, returns true if this client has no connection. */
  readonly isOffline?: (client: string) => boolean;
  /**
   * On the server, returns the steps for which this client passes an `undo`. They are unknown for
   * a client that version 0.3 stored.
   */
  readonly passedUndos?: (client: string) => readonly string[] | undefined;
  /**
   * Set for a family member that the server plays. It fires when the server's own roles have
   * stopped, and the member stays in the session until then.
   */
  readonly leadEnd?: AbortSignal | undefined;
  /** Set on a server whose result is the private one of a family member that it plays. */
  readonly memberResult?: MemberResult | undefined;
}

/** Carries a member's private result to the server's own roles, which save it. */
export interface MemberResult {
  /** Called whenever the script of one of the server's parties has returned. */
  readonly offer: (party: string, result: unknown) => void;
  /** Returns `undefined` while the member's script is running. */
  readonly read: () => { readonly result: unknown } | undefined;
  readonly watch: (wake: () => void) => () => void;
}

/**
 * A host's knowledge of the server's roles beyond the ledger.
 *
 * - `stopped`: the roles have stopped, perhaps without a record.
 * - `reconnecting`: the roles may have saved a result, whose record the next connection would
 *   bring.
 * - `unknown`: the roles may have saved a result, of which no record will arrive.
 */
export type ServerState = "stopped" | "reconnecting" | "unknown";

export type OutcomeRule = ServerRule | { readonly decider: "peers"; readonly server?: undefined };

/** The outcome rule of a session without a server, where the peers' records decide. */
export const PEERS: OutcomeRule = { decider: "peers" };

export interface HostSettings {
  /**
   * Controls whether a stopped role's journal stays for the next start: always, only if the host
   * was paused, or never. If it does not stay, the role reports all of its effects.
   */
  readonly journals: "kept" | "keptIfPaused" | "lost";
  /** Controls whether a wait keeps its deadline across a restart, or starts again. */
  readonly deadlines: "kept" | "restarted";
  /** The maximum number of calls of a failing `undo` in one run of its role. */
  readonly undoAttempts: number;
  /**
   * Set only in simulations: the epochs after which a role stops waiting to learn whether its side
   * effects are kept or undone. Such a role also finishes its `undo` functions before it ends,
   * instead of leaving them to the background.
   */
  readonly maxDoubt?: number;
  /**
   * If true, an action that a crash interrupted goes to `onOrphan` instead of being rerun for its
   * `undo`, because it may have caused the crash.
   */
  readonly distrustsCutOff?: boolean;
}

export const PRESETS = {
  /** The settings for an account's sessions, and for sessions with contacts. */
  device: { journals: "kept", deadlines: "restarted", undoAttempts: Infinity },
  /**
   * The settings for a `DeviceAgent` that cannot be closed. Its retries are limited, so that they
   * do not keep the process alive.
   */
  agent: { journals: "kept", deadlines: "restarted", undoAttempts: 3 },
  /** The settings for `serve` with a store. */
  store: { journals: "kept", deadlines: "kept", undoAttempts: 3 },
  /** The settings for `connect` with a folder. */
  folder: { journals: "keptIfPaused", deadlines: "kept", undoAttempts: 3 },
  /** The settings for `serve` and `connect` without storage. */
  memory: { journals: "lost", deadlines: "restarted", undoAttempts: 3 },
} as const satisfies Readonly<Record<string, HostSettings>>;

/** The rules and services that a host gives to the roles that it runs. */
export interface Hosting {
  readonly rule: OutcomeRule;
  readonly settings: HostSettings;
  /**
   * Flushes storage that becomes durable asynchronously. Resolves when all writes so far are
   * durable, and rejects if they never will be.
   */
  readonly flush?: (() => Promise<void>) | undefined;
  /**
   * Like `flush`, while the roles run on a copy of the session that a write conflict may still
   * discard. Otherwise it returns `undefined`.
   */
  readonly whenConfirmed?: () => Promise<void> | undefined;
  /**
   * Resolves when the events that follow from a person's answer to a prompt have been sent, or
   * cannot be. A client sets it, because it cannot send once it is closed.
   */
  readonly sent?: () => Promise<void>;
  /**
   * The timeline and other state that several `SessionHost`s share. A server has one host for each
   * party that it plays in a session, and they must catch up and stall together.
   */
  readonly shared?: SharedRun | undefined;
  /**
   * Replaces the function that runs the roles' tasks, for a host that sets their async context, or
   * a test that must know when they are idle.
   */
  readonly drive?: typeof drive;
}

/** Returns the outcome rule and settings of a device among peers. */
export function deviceHosting(off: AbortSignal | undefined): Hosting {
  return { rule: PEERS, settings: off === undefined ? PRESETS.agent : PRESETS.device };
}
