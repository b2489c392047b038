/**
 * Detects the conditions under which a device cannot sync documents at all, and builds their
 * errors.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { DeviceContext } from "../context/device-context.ts";
import type { DocumentLogs } from "./logs.ts";

/**
 * The reason and the advice for each obstacle. A reason continues "documents are not syncing: ".
 */
const OBSTACLES = {
  removed: [
    "this device was removed from the account",
    "Its copies stay readable. Save them and any unsent changes with documents(home).export(), and import the file on another device. To sync again, join the account as a new device",
  ],
  leftBehind: [
    "the account has adopted a membership change that this device cannot verify, such as a manual override",
    "If this device is still a member and the owner confirms the change, adopt the roster of a current member. Otherwise save its documents with documents(home).export()",
  ],
  diverged: [
    "this device cannot adopt a recovery, so a device that the recovery removed could read them",
    "Save them with documents(home).export(), and import the file on the recovery's new device",
  ],
  guardian: ["a guardian has no keys for them", "Use documents on the account's devices"],
  noRelay: ["this account has no relay", "Pass `relay` to Home.open to give it one"],
  noLogs: [
    "they need an aura relay, not an Automerge sync server or a `relayAdapter`",
    "Start one with `aura relay`, and call moveRelay",
  ],
} as const;

type ObstacleKind = keyof typeof OBSTACLES;

export class Obstacles {
  readonly #open: DeviceContext;
  readonly #logs: DocumentLogs;
  /**
   * Caches one error object for each kind of obstacle to syncing documents, so that it is reported
   * once.
   */
  readonly #errors = new Map<ObstacleKind, ProtocolError>();

  constructor(open: DeviceContext, logs: DocumentLogs) {
    this.#open = open;
    this.#logs = logs;
  }

  /**
   * True if this device is entitled to the account's documents: it is not a guardian and has not
   * been removed.
   */
  get isDevice(): boolean {
    return !["removed", "guardian"].includes(this.#open.standing().membership);
  }

  /**
   * True unless this device is removed or a guardian, or the account has no relay with document
   * logs.
   */
  get mayRead(): boolean {
    return this.#certainObstacle() === undefined;
  }

  /**
   * The error for the condition that keeps documents from syncing, whether certain or only
   * suspected. Absent if there is none.
   */
  get error(): ProtocolError | undefined {
    const kind = this.#certainObstacle() ?? this.#suspectedObstacle();
    if (kind === undefined) return undefined;
    const [why, todo] = OBSTACLES[kind];
    return getOrMake(this.#errors, kind, () =>
      this.#open.error("InvalidState", `documents are not syncing: ${why}`, todo),
    );
  }

  /**
   * Returns an obstacle to syncing documents that is likely but not proven. It is reported, but the
   * device keeps reading, since the events that explain it may still arrive.
   */
  #suspectedObstacle(): ObstacleKind | undefined {
    if (this.#open.standing().name === "left-behind") {
      const isDiverged = this.#open.account.recovering.outcomes.unfollowedRemoval() === "diverged";
      return isDiverged ? "diverged" : "leftBehind";
    }
    return this.#logs.current?.shutsOutDevice === true ? "removed" : undefined;
  }

  #certainObstacle(): ObstacleKind | undefined {
    const { relay } = this.#open;
    const { membership } = this.#open.standing();
    if (membership === "removed" || membership === "guardian") return membership;
    if (relay === undefined) return "noRelay";
    return relay.client.logs?.() === undefined ? "noLogs" : undefined;
  }
}
