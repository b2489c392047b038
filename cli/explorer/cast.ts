/** Who plays what in a run, also inside the choreographies that run inside. */
import { allNodes } from "../../dsl/projection/script.ts";
import type { Script } from "../../dsl/projection/script.ts";
import type { Notice } from "../../runtime/session/observe/notices.ts";
import type { ScriptsByRole } from "../../runtime/monitor/local-types.ts";
import type { Moment } from "./model.ts";

/** A role of the choreography that is shown; `step` is the one that runs another, where it plays in that. */
export interface PlayedRole {
  readonly role: string;
  readonly step?: string;
}

type Said = Pick<Moment, "kind" | "text"> & { readonly more?: string };

export class Cast {
  /** By protocol and role. */
  readonly #parts = new Map<string, PlayedRole>();
  /** Labels of what is written, and of choices, which are told by what is written. */
  readonly #said = new Set<string>();
  readonly #computed = new Set<string>();

  constructor(scripts: ScriptsByRole) {
    for (const [role, script] of Object.entries(scripts)) this.#add(script, { role });
  }

  partOf({ protocol, role }: Pick<Notice, "protocol" | "role">): PlayedRole | undefined {
    return this.#parts.get(`${protocol} ${role}`);
  }

  isSaid(step: string): boolean {
    return this.#said.has(step);
  }

  /** What a device does, as one goes on after its name; nothing for what is part of something else. */
  wordsOf(notice: Exclude<Notice, { kind: "waiting" }>): Said | undefined {
    const { step } = notice;
    switch (notice.kind) {
      case "computed":
        if (notice.undone) return { kind: "did", text: `undoes ${step}` };
        return this.#computed.has(step) ? { kind: "did", text: `computes ${step}` } : undefined;
      case "wrote":
        return { kind: "wrote", text: `sends ${step}` };
      case "received": {
        const { from } = notice;
        if (from.length === 0) return { kind: "heard", text: `continues without ${step}` };
        return { kind: "heard", text: `receives ${step}`, more: `from ${from.join(", ")}` };
      }
      case "slept":
        return { kind: "did", text: `slept for ${notice.epochs} epochs` };
      case "blamed": {
        const { device, reason, evidence } = notice.blame;
        const shown = evidence.map((hash) => hash.slice(0, 12)).join(", ");
        const more = shown === "" ? "no response" : `evidence: ${shown}`;
        return { kind: "blamed", text: `blames ${device}: ${reason}`, more };
      }
      case "returned":
        return { kind: "returned", text: "completes" };
      case "aborted":
        return { kind: "gave up", text: "aborts", more: notice.reason };
    }
  }

  #add(script: Script, part: PlayedRole): void {
    this.#parts.set(`${script.protocol} ${script.role}`, part);
    for (const node of allNodes(script.steps)) {
      if (node.instruction === "Compute") this.#computed.add(node.label);
      if (node.instruction === "WriteToLedger" || node.instruction === "Branch") {
        this.#said.add(node.label);
      }
      if (node.instruction === "RunSubProtocol") {
        this.#add(node.script, { role: part.role, step: part.step ?? node.label });
      }
    }
  }
}
