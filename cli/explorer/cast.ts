/** Who plays what in a run, also inside the choreographies that run inside. */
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

/** A role of the choreography that is shown; `call` is the path of the call that it plays in, such as `Stay.Appeal`. */
export interface PlayedRole {
  readonly role: string;
  readonly call?: string;
}

/** The name under which a step of the role's script is shown. */
export function nameIn({ call }: PlayedRole, label: string): string {
  return call === undefined ? label : `${call}.${label}`;
}

type Said = Pick<Moment, "kind" | "text"> & { readonly more?: string };

export class Cast {
  /** By role and protocol, and by role and the path of a call. */
  readonly #parts = new Map<string, PlayedRole>();
  /** The path of each call, by its session. */
  readonly #calls = new Map<string, string>();
  /** Names of what is written, and of choices, which are told by what is written. */
  readonly #said = new Set<string>();
  readonly #computed = new Set<string>();
  /** Names of the steps with `failover`. */
  readonly #voted = new Set<string>();
  /** The role that writes a step, by its name. */
  readonly #writers = new Map<string, string>();
  readonly #server: string | undefined;

  /** @param server the device that acts as a server */
  constructor(scripts: ScriptsByRole, server?: string) {
    this.#server = server;
    for (const [role, script] of Object.entries(scripts)) this.#add(script, { role });
  }

  /** One choreography can be called at several steps, by other roles at each. */
  enter(session: string, path: string): void {
    this.#calls.set(session, path);
  }

  partOf({
    protocol,
    role,
    session = "",
  }: Pick<Notice, "protocol" | "role"> & { readonly session?: string }): PlayedRole | undefined {
    const path = this.#calls.get(session);
    return this.#parts.get(path === undefined ? `${role} of ${protocol}` : `${role} in ${path}`);
  }

  /** A server goes by its roles. */
  laneOf(device: string, role: string): Lane {
    const isOnServer = device === this.#server && role !== "";
    return isOnServer ? { device, role, name: role, isOnServer } : { device, role };
  }

  /** The names of the devices that a role hears or waits for. */
  sendersIn({ step, from }: Extract<Notice, { kind: "waiting" | "received" }>): string[] {
    const role = this.#writers.get(step) ?? "the server";
    return from.map((device) => (device === this.#server ? role : device));
  }

  /** What a role waits for; empty if it is for its peers to confirm. */
  awaitedIn({ step, have, need }: Extract<Notice, { kind: "waiting" }>): string {
    // Of a step with `failover`, a role needs one event: any more are votes.
    if (this.#voted.has(step) && need > 1)
      return `${need - have > 1 ? "votes" : "vote"} on ${step}`;
    if (this.isRace(step)) return `the winner of ${step}`;
    return this.#said.has(step) ? step : "";
  }

  isRace(step: string): boolean {
    return blocksOf(step).length > 1;
  }

  /** What a device reports about its compensation; nothing for any other error. */
  reportOf(error: ProtocolError): Said | undefined {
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

  /** What a device does, as one goes on after its name; nothing for what is part of something else. */
  wordsOf(notice: Exclude<Notice, { kind: "waiting" }>): Said | undefined {
    const { step } = notice;
    const call = this.partOf(notice)?.call;
    switch (notice.kind) {
      case "computed":
        if (notice.undone) return { kind: "did", text: `undoes ${step}` };
        return this.#computed.has(step) ? { kind: "did", text: `computes ${step}` } : undefined;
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
        return { kind: "gave up", text: "aborts", more: withDurations(notice.reason) };
    }
  }

  #add(script: Script, part: PlayedRole): void {
    this.#parts.set(`${script.role} of ${script.protocol}`, part);
    if (part.call !== undefined) this.#parts.set(`${script.role} in ${part.call}`, part);
    for (const node of allNodes(script.steps)) {
      const name = nameIn(part, node.label ?? "");
      if (node.instruction === "Compute") this.#computed.add(name);
      if (isRaceNode(node) && node.first === script.role) this.#writers.set(name, part.role);
      if ("failover" in node) this.#voted.add(name);
      if (node.instruction === "WriteToLedger" || node.instruction === "Branch") {
        this.#said.add(name);
        if (node.instruction === "WriteToLedger" || node.decide !== undefined)
          this.#writers.set(name, part.role);
      }
      if (node.instruction === "RunSubProtocol") {
        this.#add(node.script, { role: part.role, call: name });
      }
    }
  }
}
