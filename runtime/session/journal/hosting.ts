/** Each host's settings and outcome rule. `docs/reference/failures.md` has a row for each preset. */
import type { drive } from "../../task.ts";
import type { SharedRun } from "./shared-run.ts";

/** The server's end decides whether side effects are kept. In a room where it has no role, the clients' records do. */
export interface ServerRule {
  readonly decider: "server";
  /** The server's id among the participants. */
  readonly server: string;

  readonly serverState?: () => ServerState | undefined;
  /** On the server: whether this client has no connection. */
  readonly isOffline?: (client: string) => boolean;
  /** On the server: the steps for which this client passes an `undo`. Clients up to version 0.3 do not say. */
  readonly passedUndos?: (client: string) => readonly string[] | undefined;
  /** For a family's member that the server plays: fires when the server's own roles have stopped. The member stays until then. */
  readonly leadEnd?: AbortSignal | undefined;
}

/**
 * A host's knowledge of the server's roles beyond the ledger.
 *
 * - `stopped`: they have stopped, perhaps without a record.
 * - `reconnecting`: they may have saved a result, whose record the next connection would bring.
 * - `unknown`: they may have saved a result, of which no record will arrive.
 */
export type ServerState = "stopped" | "reconnecting" | "unknown";

export type OutcomeRule = ServerRule | { readonly decider: "peers"; readonly server?: undefined };

export const PEERS: OutcomeRule = { decider: "peers" };

export interface HostSettings {
  /** When the journal of a role that has stopped stays for the next start. Otherwise the role reports all of its effects. */
  readonly journals: "kept" | "keptIfPaused" | "lost";
  /** What a restart does to the deadline of a wait. */
  readonly deadlines: "kept" | "restarted";
  /** Calls of a failing `undo` in one run of its role. */
  readonly undoAttempts: number;
  /** Epochs after which a role stops waiting for the outcome. Such a role also ends only after its `undo`. */
  readonly maxDoubt?: number;
  /** An action that a crash cut off may have caused it, so it goes to `onOrphan` and is not finished for its `undo`. */
  readonly distrustsCutOff?: boolean;
  /** With `"stall"`, a failed action or `save` waits for the operator. The host must pass `shared`, and serve its `Stalls`. */
  readonly onFailure?: "abort" | "stall" | undefined;
}

export const PRESETS = {
  /** An account's sessions, and those with contacts. */
  device: { journals: "kept", deadlines: "restarted", undoAttempts: Infinity },
  /** A `DeviceAgent` that cannot be closed must not keep its process alive. */
  agent: { journals: "kept", deadlines: "restarted", undoAttempts: 3 },
  /** `serve` with a store. */
  store: { journals: "kept", deadlines: "kept", undoAttempts: 3 },
  /** `connect` with a folder. */
  folder: { journals: "keptIfPaused", deadlines: "kept", undoAttempts: 3 },
  /** `serve` and `connect` without storage. */
  memory: { journals: "lost", deadlines: "restarted", undoAttempts: 3 },
} as const satisfies Readonly<Record<string, HostSettings>>;

export interface Hosting {
  readonly rule: OutcomeRule;
  readonly settings: HostSettings;
  /** For storage that becomes durable later. Resolves when all writes so far are, and rejects if they never will be. */
  readonly flush?: (() => Promise<void>) | undefined;
  /** For a host that cannot send once it is closed. Resolves when the events that follow from an answer have left, or cannot. */
  readonly sent?: () => Promise<void>;
  /** For hosts that each play one party of a server in the same session, and must act as one. */
  readonly shared?: SharedRun | undefined;
  /** Runs the tasks of roles, for a host that sets their context, or a test that must know when they rest. */
  readonly drive?: typeof drive;
}

/** For a device among peers. */
export function deviceHosting(off: AbortSignal | undefined): Hosting {
  return { rule: PEERS, settings: off === undefined ? PRESETS.agent : PRESETS.device };
}
