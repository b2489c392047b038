/**
 * Approves drafts: events that the account's devices are asked to sign with their threshold key
 * before they are written. Each role of this device judges a draft as it will judge the event, so
 * the group signs nothing that the receivers would reject.
 */
import { accepted } from "../../../dsl/model/action.ts";
import type { Verdict } from "../../../dsl/model/action.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { isEventWait } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { addressedStep } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { draftOf } from "../../event/group-signed.ts";
import type { GroupEvent } from "../../event/group-signed.ts";
import { membersOf } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { SessionMonitor } from "../../monitor/monitor.ts";
import { drive } from "../../task.ts";
import type { Task } from "../../task.ts";
import { Notifier } from "../../time/notifier.ts";
import { waitUntil } from "../../time/wait-until.ts";
import type { RoleEnv } from "../role/role-env.ts";

/** The epochs that a signer waits for its roles to reach the draft's step. */
export const DRAFT_WAIT_EPOCHS = 20;

/** The number of completed roles for whose sessions a device still signs. */
const MAX_COMPLETED = 64;

/**
 * A device's verdict on a draft. A device that does not receive the event cannot run its `accept`,
 * so it may name a `judge`: the device that can, and that must approve too.
 */
export type DraftVerdict = Verdict & { readonly judge?: string };

/**
 * The public state of one of this device's roles, which is enough to check a draft against the
 * protocol.
 */
interface Role extends Pick<RoleEnv, "ledger" | "time" | "session" | "scripts" | "monitor"> {
  readonly self: string;
  /** The role's `accept` checks. Absent once the role has completed. */
  readonly checks?: DraftChecks;
}

interface DraftChecks {
  /**
   * Returns the role's verdict on an event that is yet to get its group signature, or `undefined`
   * if the role has not reached the step.
   */
  judgeDraft(event: GroupEvent): Task<Verdict | undefined>;
}

/** This device's running and recently completed roles, as the judges of drafts. */
export class Drafts {
  readonly #roles = new Set<Role>();
  #completed: readonly Role[] = [];
  readonly #changes = new Notifier();

  /**
   * Registers a running role to judge the events that the group is asked to sign. Returns a
   * function that removes it.
   */
  add(
    { device, ledger, time, session, scripts, monitor }: RoleEnv,
    checks: DraftChecks,
  ): () => void {
    const role = { self: device.id, ledger, time, session, scripts, monitor, checks };
    this.#roles.add(role);
    this.wake();
    return () => void this.#roles.delete(role);
  }

  /**
   * Keeps a completed role's public state, because other devices may still ask this device to
   * approve and co-sign their events.
   */
  retain({ device: { id: self }, ledger, time, session, scripts }: RoleEnv): void {
    if (session.groupKey === undefined) return;
    const monitor = new SessionMonitor({ session, scripts, get: (hash) => ledger.get(hash), self });
    const role = { self, ledger, time, session, scripts, monitor };
    this.#completed = [...this.#completed, role].slice(-MAX_COMPLETED);
    this.wake();
  }

  /**
   * Wakes the pending approvals of events that await a group signature. Call it when a role has
   * reached another step.
   */
  wake(): void {
    this.#changes.notify();
  }

  /**
   * Calls back when a role may have become able to judge a draft, an event that awaits its group
   * signature. Returns a function that unsubscribes.
   */
  subscribe(listener: () => void): () => void {
    const stops = new Map<Ledger, () => void>();
    const followLedgers = (): void => {
      for (const { ledger } of [...this.#roles, ...this.#completed])
        getOrMake(stops, ledger, () => ledger.subscribe(listener));
    };
    followLedgers();
    const stopWatching = this.#changes.watch(() => {
      followLedgers();
      listener();
    });
    return () => {
      for (const stop of [stopWatching, ...stops.values()]) stop();
    };
  }

  /**
   * Waits for a verdict from this device's roles on an event that the account is asked to
   * threshold-sign. Returns `undefined` if the signal fires first.
   */
  async judge(event: GroupEvent, signal: AbortSignal): Promise<DraftVerdict | undefined> {
    let verdict: DraftVerdict | undefined;
    const hasVerdict = async (): Promise<boolean> => {
      if (!signal.aborted) verdict = await drive(this.verdictOn(event));
      return verdict !== undefined;
    };
    await waitUntil(hasVerdict, { watch: (wake) => this.subscribe(wake), signal });
    return verdict;
  }

  /**
   * Returns this device's verdict on a draft. Returns `undefined` if it has no role in the session,
   * the protocol does not allow the event at this point, or its receiving role has not reached the
   * step.
   */
  *verdictOn(event: GroupEvent): Task<DraftVerdict | undefined> {
    const roles = [...this.#roles, ...this.#completed].filter(
      ({ session }) => session.id === event.session,
    );
    const [first] = roles;
    if (first === undefined || !conforms(event, first)) return undefined;
    // This device does not receive the event, so it has no `accept` to run. It approves, and names
    // the device that has one.
    if (!receiversOf(event, first).some(({ device }) => device === first.self)) {
      return { ...accepted, ...present({ judge: judgeOf(event, first) }) };
    }
    const verdicts: Verdict[] = [];
    for (const { checks } of roles) {
      const verdict = checks && (yield* checks.judgeDraft(event));
      if (verdict !== undefined) verdicts.push(verdict);
    }
    return verdicts.find((each) => !each.accepted) ?? verdicts[0];
  }
}

type SessionScripts = Pick<Role, "session" | "scripts">;

/**
 * Returns the event's judge: the only device that runs an `accept` on it, if there is exactly one.
 */
export function judgeOf(event: GroupEvent, known: SessionScripts): string | undefined {
  const judges = receiversOf(event, known).filter(({ node }) => "accept" in node);
  const [judge, ...others] = new Set(judges.map(({ device }) => device));
  return others.length === 0 ? judge : undefined;
}

/** Returns the devices that wait for a step, each with its role and its wait. */
export function receiversOf(
  { step }: Pick<GroupEvent, "step">,
  { session, scripts }: SessionScripts,
): readonly { readonly device: string; readonly role: string; readonly node: ScriptNode }[] {
  return Object.values<Script>(scripts).flatMap(({ role, steps }) =>
    scriptFacts({ steps }).nodes.flatMap((node) => {
      // With `only`, the other members of the author's family wait at the write node.
      const isShared = node.instruction === "WriteToLedger" && "only" in node && "within" in node;
      if (!isEventWait(node) && !isShared) return [];
      const { label } = node;
      return membersOf(session.participants, role)
        .filter((device) => step === ("addressed" in node ? addressedStep(label, device) : label))
        .map((device) => ({ device, role, node }));
    }),
  );
}

/** Checks with the monitor that the author may write the event at this point. */
function conforms(event: GroupEvent, { ledger, time, monitor, checks }: Role): boolean {
  const { author, session } = event;
  const status = ledger.state.session(session)?.status;
  // A completed role no longer follows its session, so ask the ledger whether that has failed
  // since.
  if (checks === undefined && (status === "Aborted" || status === "TimedOut")) return false;
  if (ledger.closed(session) !== undefined) return false;
  const draft: SignedEvent = {
    ...event,
    version: 1,
    payload: draftOf(event.payload),
    hash: "",
    nonce: ledger.nextNonce(author, session),
    parents: ledger.heads(session),
    epoch: time.epoch(),
    authorization: { kind: "device" },
    bytes: new Uint8Array(),
  };
  const verdict = monitor.judge(draft);
  return verdict.status === "conforms" && verdict.disputedDate === undefined;
}
