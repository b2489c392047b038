/**
 * Detects the conditions under which a device cannot sync documents at all, and builds their
 * errors.
 */
import type { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Constitution } from "../../../../runtime/index.ts";
import { lossesIn } from "../../../../runtime/membership/loss.ts";
import { partsOf } from "../../account/device.ts";
import { devicesAhead } from "../left-behind.ts";
import type { OpenDevice } from "../lifecycle.ts";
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
    "they need a relay of version 0.2 or later, not an Automerge sync server or a `relayAdapter`",
    "Start one with `aura relay`, and call moveRelay",
  ],
} as const;

type ObstacleKind = keyof typeof OBSTACLES;

export class Obstacles {
  readonly #open: OpenDevice;
  readonly #logs: DocumentLogs;
  /**
   * Caches one error object for each kind of obstacle to syncing documents, so that it is reported
   * once.
   */
  readonly #errors = new Map<ObstacleKind, ProtocolError>();
  #isRemoved: boolean;

  constructor(open: OpenDevice, logs: DocumentLogs) {
    this.#open = open;
    this.#logs = logs;
    this.#isRemoved = isRemoved(open);
    open.watch(() => void (this.#isRemoved = isRemoved(open)));
  }

  /**
   * True if this device is entitled to the account's documents: it is not a guardian and has not
   * been removed.
   */
  get isDevice(): boolean {
    return !this.#isRemoved && this.#certainObstacle() !== "guardian";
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
    if (partsOf(this.#open.account).outcomes.unfollowedRemoval() === "diverged") return "diverged";
    if (devicesAhead(this.#open).length > 0) return "leftBehind";
    return this.#logs.current?.shutsOutDevice === true ? "removed" : undefined;
  }

  #certainObstacle(): ObstacleKind | undefined {
    const { ledger, device, relay } = this.#open;
    if (this.#isRemoved) return "removed";
    if (ledger.state.member(device.id)?.kind === "guardian") return "guardian";
    if (relay === undefined) return "noRelay";
    return relay.client.logs?.() === undefined ? "noLogs" : undefined;
  }
}

/**
 * Returns true if this device has been removed. Loss reports and recoveries are checked too, since
 * a device never adopts one that removes it.
 */
function isRemoved({ ledger, device, account }: OpenDevice): boolean {
  const { recoveries } = partsOf(account);
  const isFormer = ({ former }: Constitution): boolean => former.some(({ id }) => id === device.id);
  return (
    isFormer(ledger.state.constitution) ||
    lossesIn(ledger).some(
      ({ outcome }) => outcome !== undefined && isFormer(outcome.constitution),
    ) ||
    recoveries.sessions
      .all()
      .some(
        (one) => recoveries.request(one).remove.includes(device.id) && recoveries.isCommitted(one),
      )
  );
}
