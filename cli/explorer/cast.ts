/**
 * Translates a simulation's progress notices into the explorer's lanes (one per device and role)
 * and wording. The roles of nested calls are mapped back to the top-level roles.
 */
import { errorMessage } from "../../dsl/support/built-ins.ts";
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import { allNodes } from "../../dsl/projection/script.ts";
import type { Script } from "../../dsl/projection/script.ts";
import { isRaceNode } from "../../dsl/projection/race-node.ts";
import { blocksOf } from "../../runtime/event/race.ts";
import { doubtOf } from "../../runtime/session/journal/doubt.ts";
import type { Notice } from "../../runtime/session/observe/notices.ts";
import type { ScriptsByRole } from "../../runtime/monitor/local-types.ts";
import { durationText } from "../output/duration.ts";
import type { Lane, Moment } from "./model.ts";
import { withDurations } from "./reworded.ts";

/**
 * A role of the top-level choreography. Inside a nested call, `call` is the call's path, such as
 * `Stay.Appeal`.
 */
export interface PlayedRole {
  readonly role: string;
  readonly call?: string;
}

/**
 * Returns a step's display name: its label, prefixed with the call path if the step is in a nested
 * call.
 */
export function stepDisplayName({ call }: PlayedRole, label: string): string {
  return call === undefined ? label : `${call}.${label}`;
}

/**
 * The wording of one row of the diagram: `text` follows the device's name, and `more` is optional
 * detail.
 */
type Description = Pick<Moment, "kind" | "text"> & { readonly more?: string };

/**
 * An index of a protocol's scripts that tells which top-level role a notice belongs to, and how to
 * describe it.
 */
export class Cast {
  /**
   * The top-level role behind each script, keyed by "ROLE of PROTOCOL" and by "ROLE in CALL PATH".
   */
  readonly #playedRoles = new Map<string, PlayedRole>();
  /** The call path of each nested session, by session id. */
  readonly #callPaths = new Map<string, string>();
  /** The names of the steps that send a message, including choices, which are announced by one. */
  readonly #messageSteps = new Set<string>();
  readonly #computeSteps = new Set<string>();
  /**
   * The names of the steps with `failover`, at which a majority votes on whether one member's
   * message counts.
   */
  readonly #failoverSteps = new Set<string>();
  /** The sending role of each step, by step name. */
  readonly #senderRoles = new Map<string, string>();
  readonly #server: string | undefined;

  /** @param server the id of the device that acts as the server, if any */
  constructor(scripts: ScriptsByRole, server?: string) {
    this.#server = server;
    for (const [role, script] of Object.entries(scripts)) this.#add(script, { role });
  }

  /**
   * Records a nested session's call path. The protocol name is not enough, because one choreography
   * can be called at several steps with different roles.
   */
  enter(session: string, path: string): void {
    this.#callPaths.set(session, path);
  }

  /**
   * Returns the top-level role behind a notice, or `undefined` if the notice is from another
   * protocol.
   */
  partOf({
    protocol,
    role,
    session = "",
  }: Pick<Notice, "protocol" | "role"> & { readonly session?: string }): PlayedRole | undefined {
    const path = this.#callPaths.get(session);
    return this.#playedRoles.get(
      path === undefined ? `${role} of ${protocol}` : `${role} in ${path}`,
    );
  }

  /**
   * Returns the lane for a device's role. A lane on the server is named after its role instead of
   * the device.
   */
  laneOf(device: string, role: string): Lane {
    const isOnServer = device === this.#server && role !== "";
    return isOnServer ? { device, role, name: role, isOnServer } : { device, role };
  }

  /** Returns the display names of the senders that a role receives from or waits for. */
  sendersIn({ step, from }: Extract<Notice, { kind: "waiting" | "received" }>): string[] {
    const role = this.#senderRoles.get(step) ?? "the server";
    return from.map((device) => (device === this.#server ? role : device));
  }

  /**
   * Names what a waiting role lacks: a message, votes on a message, or a race's winner. Returns ""
   * if the role waits for its peers to confirm the end.
   */
  awaitedIn({ step, have, need }: Extract<Notice, { kind: "waiting" }>): string {
    // The message of a `failover` step is a single event, so a wait for more than one is a wait for
    // the votes.
    if (this.#failoverSteps.has(step) && need > 1)
      return `${need - have > 1 ? "votes" : "vote"} on ${step}`;
    if (this.isRace(step)) return `the winner of ${step}`;
    return this.#messageSteps.has(step) ? step : "";
  }

  /**
   * Returns true if the step name stands for a race, in which blocks run concurrently and the first
   * to end wins.
   */
  isRace(step: string): boolean {
    return blocksOf(step).length > 1;
  }

  /**
   * Describes an error about compensation, the undoing of a failed role's side effects. Returns
   * `undefined` for other errors. There are three cases:
   * - The role is in doubt: a silent peer may have completed the session, so the role can neither
   *   keep nor undo its steps yet.
   * - `CompletedElsewhere`: the session counts as completed, so the step is kept.
   * - `Orphaned`: the step's side effect was not undone, as when its `undo` throws.
   */
  reportOf(error: ProtocolError): Description | undefined {
    const { reason, where, cause } = error;
    const steps = new Set(doubtOf(error)?.steps.map(({ step }) => step));
    if (steps.size > 0)
      return {
        kind: "fault",
        text: `is in doubt about ${[...steps].join(", ")}`,
        more: error.what,
      };
    if (reason === "CompletedElsewhere")
      return { kind: "fault", text: `keeps ${where.step}`, more: error.what };
    if (reason !== "Orphaned") return undefined;
    const more = errorMessage(cause);
    return { kind: "fault", text: `fails to undo ${where.step}`, more };
  }

  /**
   * Describes a notice as a phrase that follows the device's name. Returns `undefined` for a
   * computation that is only part of another step.
   */
  wordsOf(notice: Exclude<Notice, { kind: "waiting" }>): Description | undefined {
    const { step } = notice;
    const call = this.partOf(notice)?.call;
    switch (notice.kind) {
      case "computed":
        if (notice.undone) return { kind: "did", text: `undoes ${step}` };
        return this.#computeSteps.has(step) ? { kind: "did", text: `computes ${step}` } : undefined;
      case "wrote":
        return {
          kind: "wrote",
          text: this.isRace(step) ? `decides the race ${step}` : `sends ${step}`,
        };
      case "received": {
        if (notice.winner !== undefined)
          return { kind: "heard", text: `continues with the winner, ${notice.winner}` };
        const from = this.sendersIn(notice);
        if (from.length === 0) return { kind: "heard", text: `continues without ${step}` };
        return { kind: "heard", text: `receives ${step}`, more: `from ${from.join(", ")}` };
      }
      case "slept":
        return { kind: "did", text: `slept for ${durationText(notice.epochs)}` };
      case "blamed": {
        const { device, reason, evidence } = notice.blame;
        const shown = evidence.map((hash) => hash.slice(0, 12)).join(", ");
        const more = shown === "" ? "no response" : `evidence: ${shown}`;
        return { kind: "blamed", text: `blames ${device}: ${reason}`, more };
      }
      case "returned":
        if (call !== undefined) return { kind: "did", text: `completes the call ${call}` };
        return { kind: "returned", text: "completes" };
      case "aborted":
        if (call !== undefined)
          return {
            kind: "fault",
            text: `aborts the call ${call}`,
            more: withDurations(notice.reason),
          };
        return { kind: "aborted", text: "aborts", more: withDurations(notice.reason) };
    }
  }

  /** Indexes a script's steps, and those of the scripts that it calls. */
  #add(script: Script, part: PlayedRole): void {
    this.#playedRoles.set(`${script.role} of ${script.protocol}`, part);
    if (part.call !== undefined) this.#playedRoles.set(`${script.role} in ${part.call}`, part);
    for (const node of allNodes(script.steps)) {
      const name = stepDisplayName(part, node.label ?? "");
      if (node.instruction === "Compute") this.#computeSteps.add(name);
      if (isRaceNode(node) && node.first === script.role) this.#senderRoles.set(name, part.role);
      if ("failover" in node) this.#failoverSteps.add(name);
      if (node.instruction === "WriteToLedger" || node.instruction === "Branch") {
        this.#messageSteps.add(name);
        if (node.instruction === "WriteToLedger" || node.decide !== undefined)
          this.#senderRoles.set(name, part.role);
      }
      if (node.instruction === "RunSubProtocol") {
        this.#add(node.script, { role: part.role, call: name });
      }
    }
  }
}
