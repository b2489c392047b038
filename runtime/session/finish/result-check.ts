/**
 * Checks that all devices computed the same values and result, before any of them returns. No
 * static analysis sees every source of difference, such as a library's version, a locale or a time
 * zone.
 *
 * A role calls `note` for each value that every role computes, `commit` and `writeExact` once its
 * script has returned, `read` while devices are `missing`, and finally `verdict`. Two hashes are
 * compared:
 *
 * - The *coarse hash*, or commitment, is in the role's confirmation record, and every release
 *   computes it alike. It omits the order of Sets and the state of class instances, and it changes
 *   if a role mutates its own copy of a value.
 * - The *exact hash* covers such values. It has its own record, before the confirmation, and takes
 *   precedence if the peer has written one.
 *
 * A false commitment cannot be proved false, so it gets no more power than an abort. Only a
 * *required* device, one that the session cannot do without, fails the others by differing. Any
 * other device that differs fails alone.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import { detached } from "../../event/detached.ts";
import { equalBytes, labelled, toHex } from "../../crypto/hash.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { authorPayload } from "../../event/group-signed.ts";
import { confirmedStep, isOpeningStep } from "../../event/record.ts";
import type { Commitment } from "../../event/record.ts";
import { membersOf } from "../../event/session.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { causalRecords } from "../../ledger/role-records.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { canonicalText, sameValue } from "../../value/canonical.ts";
import type { Description } from "../../value/exact.ts";
import { isPlainObject } from "../../value/plain.ts";
import { secretsIn } from "../../value/secret.ts";
import { fromWire } from "../../value/wire.ts";
import { disagreementAdvice } from "../../wait/aborts.ts";
import type { Notices } from "../observe/notices.ts";
import { isRequiredToAgree } from "../role/required-roles.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { committedHashes, writeComputed } from "../send/computed-record.ts";
import type { EventWriter } from "../send/write.ts";
import { commitmentTo, committedHash, toAllOthers } from "./commitment.ts";

/**
 * The number of epochs that a role waits for its peers' commitments. A peer that finishes later
 * makes the comparison itself.
 */
export const COMPARE_WITHIN = 10;

/** The maximum length of a recorded value's text. A longer text is replaced by its hash. */
const MAX_LINE = 128;

interface ResultCheckHooks {
  readonly notices: Pick<Notices, "blamed">;
}

/** Another device, in one of its roles. */
interface Peer {
  readonly device: string;
  readonly role: string;
  readonly isRequired: boolean;
  /**
   * The outcome of comparing results with this peer: `pending` until its record arrives, and
   * `unknown` if no comparison is possible.
   */
  status: "pending" | "same" | "differs" | "unknown";
}

export class ResultCheck {
  readonly #env: RoleEnv;
  readonly #hooks: ResultCheckHooks;
  /** One line of text for each value that everyone computed. */
  readonly #computed: string[] = [];
  /** The step label of each line in `#computed`. */
  readonly #labels: string[] = [];
  /**
   * The parts of the exact hash: one entry for each line of `#computed`, and finally one for the
   * result. `text` hashes the value's description, and must match. `detail` hashes the state behind
   * `toJSON` methods, which may be a device's own cache, so a difference there is inconclusive.
   */
  readonly #exact: Pick<Description, "text" | "detail">[] = [];
  /**
   * The steps whose values need an exact hash, each mapped to true if that hash covers the value
   * completely.
   */
  readonly #needsExactHash = new Map<string, boolean>();
  /**
   * True if comparing the exact hash of the computed values with some peer was inconclusive: its
   * hash was missing, differed only in `detail`, or may have differed because a role mutated an
   * instance.
   */
  #isInexact = false;
  /**
   * The coarse hash of this role's computed values that it has committed to, for comparison with
   * its peers.
   */
  #hash: Uint8Array = new Uint8Array();
  #peers: readonly Peer[] = [];

  constructor(env: RoleEnv, hooks: ResultCheckHooks) {
    this.#env = env;
    this.#hooks = hooks;
  }

  /**
   * Records a value that everyone computes, or a branch that everyone takes, for the comparison
   * with the other devices.
   * @param call a name for this run of the step, which is hashed with the value
   */
  note(call: string, label: string, value: unknown): void {
    if (!this.#env.rules.comparesResults) return;
    const line = `${call} = ${canonicalText(value)}`;
    this.#labels.push(label);
    this.#env.blocks.get(label)?.onLoss(() => this.#remove(this.#labels.lastIndexOf(label)));
    this.#computed.push(
      line.length <= MAX_LINE ? line : toHex(labelled("aura/session/agreed/v1", line)),
    );
    this.#noteExact(call, label, this.#env.computed.describer.describe(detached(value), "after"));
  }

  /**
   * Removes the values of these steps from the comparison, and returns their lines. A stream uses
   * this to carry them into its next segment, a nested session that compares them instead.
   */
  take(steps: readonly string[]): readonly string[] {
    const places = this.#labels.flatMap((label, at) => (steps.includes(label) ? at : []));
    return places.toReversed().flatMap((at) => this.#remove(at));
  }

  #remove(at: number): readonly string[] {
    this.#labels.splice(at, 1);
    this.#exact.splice(at, 1);
    return this.#computed.splice(at, 1);
  }

  /**
   * Adds a value to the exact hash. A value that the coarse hash does not cover, or that can be
   * mutated, makes writing that hash necessary.
   */
  #noteExact(call: string, label: string, description: Description): void {
    const { computed } = this.#env;
    const hashOf = (text: string): string =>
      text === "" ? "" : computed.hashOf({ text: `${call} = ${text}`, detail: "" });
    this.#exact.push({ text: hashOf(description.text), detail: hashOf(description.detail) });
    if (!description.isPlain)
      this.#needsExactHash.set(
        label,
        description.isComplete && this.#needsExactHash.get(label) !== false,
      );
  }

  /**
   * Writes the exact hash of the values that all devices compute, if any value needs it. Call
   * before the role's confirmation record. The hash is encrypted to the other devices if the coarse
   * hash is (`sealed`). The entry `touched` warns them that this role has mutated an instance that
   * a shared computation then returned.
   */
  *writeExact({ sealed }: Commitment, writer: EventWriter): Task<void> {
    const env = this.#env;
    if (this.#needsExactHash.size === 0) return;
    const step = confirmedStep(env.script.role);
    const result = env.computed.hashOf(this.#description());
    const hashes = { result, ...(env.computed.describer.hasTouched && { touched: "" }) };
    const slot = { label: step, step, iteration: 0 };
    if (sealed === undefined) yield* writeComputed(slot, hashes, new Map(), env, writer);
    else yield* writeComputed(slot, {}, toAllOthers(hashes, env), env, writer);
  }

  /**
   * Returns the steps whose values may differ between devices although the devices' result hashes
   * have matched.
   */
  uncompared(): readonly string[] {
    const partlyCompared = [...this.#needsExactHash].flatMap(([label, isComplete]) =>
      this.#peers.length === 0 || (isComplete && !this.#isInexact) ? [] : label,
    );
    return [...partlyCompared, ...this.#env.computed.uncompared];
  }

  /**
   * Joins the parts of the exact hash that devices compare, sorted because parallel blocks finish
   * in any order.
   */
  #description(): Pick<Description, "text" | "detail"> {
    const join = (part: "text" | "detail"): string =>
      this.#exact
        .map((each) => each[part])
        .toSorted()
        .join("");
    return { text: join("text"), detail: join("detail") };
  }

  /**
   * Starts the comparison, and returns this role's commitment. Returns `undefined` if the protocol
   * does not compare results, or if nothing was computed and the signed events determine the
   * result.
   * @param label the step whose value is the result, if there is one
   * @throws ProtocolError `InvalidInput` for a result that holds a secret
   */
  *commit(result: unknown, label: string | undefined): Task<Commitment | undefined> {
    const { rules, script, session, device: self } = this.#env;
    if (secretsIn(result).size > 0) {
      throw new ProtocolError({
        code: "InvalidInput",
        what: "the result holds a secret, and results are stored",
        todo: "Let a role keep it with returns({ role: label }), or return another step",
        where: placeOf(this.#env, label ?? ""),
      });
    }
    if (!rules.comparesResults) return undefined;
    if (this.#computed.length === 0 && this.#isOnLedger(result, label)) return undefined;
    // Sort the lines, because parallel blocks finish in any order.
    const computed = this.#computed.toSorted().join("\n");
    this.#hash = labelled("aura/session/result/v1", session.id, computed, canonicalText(result));
    // The result's step is compared here, even if its author did not commit to the payload.
    this.#env.computed.uncompared.delete(label ?? "");
    this.#noteExact("result", label ?? "", this.#env.computed.describer.describe(result));
    const commitment = yield* commitmentTo(this.#hash, this.#env);
    // The hash must stay secret but could be encrypted to nobody, so no peer is compared.
    if (commitment.sealed !== undefined && Object.keys(commitment.sealed).length === 0)
      return commitment;
    this.#peers = Object.keys(session.participants).flatMap((role) => {
      const isRequired = isRequiredToAgree(this.#env, role);
      return membersOf(session.participants, role)
        .filter((device) => device !== self.id || role !== script.role)
        .map((device): Peer => ({ device, role, isRequired, status: "pending" }));
    });
    return commitment;
  }

  /**
   * Compares the peers' newly arrived commitments (hashes of their computed values) with this
   * role's own.
   */
  *read(): Task<void> {
    for (const peer of this.#peers)
      if (peer.status === "pending") peer.status = yield* this.#compareWith(peer);
  }

  /**
   * Returns the devices whose hashes are still awaited and could change the verdict:
   * - none, once a required device differs;
   * - the pending required devices, if the session has any required device;
   * - otherwise the pending devices that have taken part, until a majority agrees with this device.
   */
  missing(): readonly string[] {
    const pending = this.#peersWithStatus("pending");
    if (
      pending.length === 0 ||
      this.#peersWithStatus("differs").some(({ isRequired }) => isRequired)
    )
      return [];
    if (
      isRequiredToAgree(this.#env, this.#env.script.role) ||
      this.#peers.some(({ isRequired }) => isRequired)
    )
      return devicesOf(pending.filter(({ isRequired }) => isRequired));
    const hasMajority = 2 * (this.#peersWithStatus("same").length + 1) > this.#peers.length + 1;
    return hasMajority ? [] : devicesOf(pending).filter((device) => this.#hasTakenPart(device));
  }

  /**
   * Returns a `Disagreement` if a device that is required to agree computed different values. If
   * only other devices differ, this device passes if it is required itself, agrees with a required
   * device, or is in the majority.
   */
  verdict(where: ErrorPlace): ProtocolError | undefined {
    const same = this.#peersWithStatus("same");
    const differing = this.#peersWithStatus("differs");
    if (differing.length === 0) return undefined;
    const outranksDiffering =
      isRequiredToAgree(this.#env, this.#env.script.role) ||
      same.some(({ isRequired }) => isRequired) ||
      same.length + 1 > differing.length;
    if (outranksDiffering && !differing.some(({ isRequired }) => isRequired)) return undefined;
    return disagreement(this.#env.device.id, devicesOf(differing), where);
  }

  /**
   * Compares a peer's recorded hashes with this role's. The result is `pending` until the peer's
   * record arrives, and `unknown` if no comparison is possible.
   */
  *#compareWith({ device, role }: Peer): Task<Peer["status"]> {
    const { monitor } = this.#env;
    // Read a record only once its causal past has arrived, which shows whether an equivocation
    // caused the difference.
    const records = causalRecords(this.#env).endOf(role, device);
    const confirmed = records.confirmation;
    const end = confirmed ?? records.completion;
    if (end === undefined) return records.abort === undefined ? "pending" : "unknown";
    // A record that breaks the protocol is evidence against its author, not against this result.
    if ("violation" in monitor.judge(end)) return "unknown";
    const slot = { step: confirmedStep(role), iteration: 0 };
    const { result, touched } = yield* settled(committedHashes(slot, device, this.#env));
    const own = { ...this.#description(), isComplete: true };
    const exact = this.#env.computed.compare(own, result);
    // If a role has mutated an instance, as by filling a cache, the exact hashes can differ
    // harmlessly. Compare the final values instead.
    const mayDifferByMutation =
      exact === "differs" && (touched !== undefined || this.#env.computed.describer.hasTouched);
    this.#isInexact ||= exact === "unknown" || mayDifferByMutation;
    if (typeof result === "string" && !mayDifferByMutation)
      return exact === "differs" ? exact : "same";
    const hash = confirmed === undefined ? "none" : yield* committedHash(confirmed, this.#env);
    if (typeof hash !== "string") return equalBytes(hash, this.#hash) ? "same" : "differs";
    // A peer publishes no hash of its result if that result is the signed payload itself. If this
    // role has published one only because its result is not that payload, as when its schema
    // changed it, the two results differ.
    return hash === "none" && this.#computed.length === 0 ? "differs" : "unknown";
  }

  /**
   * Returns the peers with this status. Devices that this role has blamed for a fault are ignored.
   */
  #peersWithStatus(status: Peer["status"]): readonly Peer[] {
    const blamed = new Set(this.#hooks.notices.blamed().map(({ device }) => device));
    return this.#peers.filter((peer) => peer.status === status && !blamed.has(peer.device));
  }

  #hasTakenPart(device: string): boolean {
    const { ledger, session } = this.#env;
    const events = ledger.events({ session: session.id, authors: [device] });
    return events.some(({ step }) => !isOpeningStep(step));
  }

  /**
   * Checks whether the result needs no comparison: it is a payload or collect exactly as signed, or
   * comes from a call, which compares its own.
   */
  #isOnLedger(result: unknown, label: string | undefined): boolean {
    const { ledger, session, script } = this.#env;
    if (label === undefined) return true;
    const nodes = scriptFacts(script).nodes.filter((node) => node.label === label);
    if (nodes.some(({ instruction }) => instruction === "RunSubProtocol")) return true;
    const hasPayload = (event: SignedEvent | undefined, value: unknown): boolean =>
      event !== undefined && sameValue(fromWire(authorPayload(event.payload)), value);
    const isSigned = (item: unknown): boolean =>
      isPlainObject(item) &&
      typeof item["hash"] === "string" &&
      hasPayload(ledger.get(item["hash"]), item["payload"]);
    if (nodes.some((node) => node.instruction === "AwaitThreshold" || "pins" in node))
      return Array.isArray(result) && result.every(isSigned);
    const events = ledger.events({ session: session.id, step: label });
    return events.toReversed().some((event) => hasPayload(event, result));
  }
}

function devicesOf(peers: readonly Peer[]): readonly string[] {
  return [...new Set(peers.map(({ device }) => device))].sort();
}

/** For each error that `disagreement` has made, the other devices. */
const differingDevices = new WeakMap<ProtocolError, readonly string[]>();

/**
 * Builds the `Disagreement` error. It names the devices and never the values, which may be secret.
 */
export function disagreement(
  device: string,
  others: readonly string[],
  where: ErrorPlace,
): ProtocolError {
  const error = new ProtocolError({
    code: "Disagreement",
    what: `${device} computed other agreed values than ${others.join(", ")}`,
    todo: disagreementAdvice,
    where,
  });
  differingDevices.set(error, others);
  return error;
}

/** Checks whether `error` is a `Disagreement` with `other` and nobody else. */
export function differsOnlyFrom(error: ProtocolError, other: string): boolean {
  return differingDevices.get(error)?.every((device) => device === other) ?? false;
}
