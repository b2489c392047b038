/** Run-time guards around each instruction of a role. They need no annotations in generated scripts. */
import { WITHHELD_PARAMS, childSession } from "../../event/session.ts";
import type { Calling, Session } from "../../event/session.ts";
import { iterationOf } from "../../interpreter/counts.ts";
import { advance, nodeOf } from "../../interpreter/frames.ts";
import type {
  Ending,
  Instruction,
  InstructionResult,
  InterpreterState,
} from "../../interpreter/instruction.ts";
import { instructionOf } from "../../interpreter/request.ts";
import { shortPin } from "../../interpreter/short-pin.ts";
import type { Collectors } from "../receive/collectors.ts";
import type { ContextOptions } from "./context.ts";
import type { Task } from "../../task.ts";
import type { Waits } from "../receive/step-waits.ts";
import { sessionDuration } from "../role/duration.ts";
import { HeldLocks } from "../calls/session-locks.ts";
import { awaitLock, foreignSections } from "../calls/lock-gate.ts";
import type { CriticalSection } from "../calls/lock-gate.ts";
import { sessionOfPeers } from "../../compat/format1/public-params.ts";
import { SealedParams } from "../calls/sealed-params.ts";

type Request = Exclude<Instruction, Ending>;

/** How a nested session was called. */
export interface CallSite {
  /** Role of the callee → role of the caller. */
  readonly roles: Readonly<Record<string, string>>;
  readonly hasSealedParams: boolean;
}

export class Guards {
  readonly locks: HeldLocks;
  readonly #options: ContextOptions;
  readonly #collectors: Collectors;
  readonly #waits: Waits;
  readonly #sealed: SealedParams;
  readonly #sections: readonly CriticalSection[];

  constructor(options: ContextOptions, collectors: Collectors, waits: Waits) {
    this.#options = options;
    this.#collectors = collectors;
    this.#waits = waits;
    this.locks = options.around?.guards.locks ?? new HeldLocks();
    this.#sealed = new SealedParams(options.script, options.call?.hasSealedParams ?? false);
    this.#sections = foreignSections(options);
  }

  /** Performs the instruction, unless a guard answers it. */
  *run(
    state: InterpreterState,
    instruction: Request,
    perform: (instruction: Request) => Task<InstructionResult>,
  ): Task<InstructionResult> {
    const step = { state, instruction };
    if (instruction.kind === "Compute") this.#expectGroupEvents(state);
    const refusal = shortPin(step) ?? (yield* this.#awaitLocks(state, instruction));
    const result = refusal ?? (yield* perform(this.#tracked(state, instruction)));
    this.#collectors.views.record(step);
    return result;
  }

  /**
   * The session that a call runs in.
   *
   * @param published that session with its params on the ledger
   * @throws ProtocolError `InvalidInput` for a release that does not match its acquire
   */
  *callee(calling: Calling, published: Session): Task<{ session: Session; call: CallSite }> {
    const options = this.#options;
    const { label, roles } = calling;
    this.locks.requireMatch(published, label, options);
    const call = { roles, hasSealedParams: this.#sealed.has(label) };
    if (!call.hasSealedParams) return { session: published, call };
    const script = { protocol: published.protocol, digest: published.digest };
    const { id, origin } = childSession(options.session, {
      ...calling,
      script,
      params: WITHHELD_PARAMS,
    });
    const forms = { published, withheld: Object.freeze({ ...published, id, origin }) };
    const wait = this.#waits.waiting(label);
    const session = yield* sessionOfPeers(forms, options.device.id, wait, sessionDuration(options));
    return { session, call };
  }

  #tracked({ frames }: InterpreterState, instruction: Request): Request {
    if (instruction.kind !== "Compute") return instruction;
    const node = nodeOf(frames);
    const { label, action } = instruction;
    if (node?.instruction === "RunSubProtocol") {
      return { ...instruction, action: this.#sealed.track(label, action) };
    }
    if (node?.instruction !== "Compute" || node.given !== undefined) return instruction;
    return { ...instruction, action: this.#collectors.views.track(label, action) };
  }

  /** Members of a family sign each other's contributions while their own are still unsigned. */
  #expectGroupEvents(state: InterpreterState): void {
    const write = nodeOf(state.frames);
    if (write?.instruction !== "WriteToLedger" || write.event.authorization === "device") return;
    const next = nodeOf(advance(state.frames));
    if (next?.instruction !== "AwaitThreshold" || next.label !== write.label) return;
    const wait = instructionOf(next, state);
    if (wait.kind === "AwaitThreshold") this.#collectors.of(wait.wanted);
    this.#options.drafts?.look();
  }

  *#awaitLocks(state: InterpreterState, instruction: Request): Task<InstructionResult | undefined> {
    if (this.#sections.length === 0 || instruction.kind !== "Compute") return undefined;
    const node = nodeOf(state.frames)?.instruction;
    if (node !== "WriteToLedger" && node !== "RunSubProtocol") return undefined;
    const { label } = instruction;
    const done = iterationOf(state.performed, node === "WriteToLedger" ? "write" : "call", label);
    for (const section of this.#sections.filter(({ labels }) => labels.has(label))) {
      const iteration = section.unrepeated.has(label) ? done : 0;
      const error = yield* awaitLock(section, iteration, this.#options, this.#waits.waiting(label));
      if (error !== undefined) return { kind: "Failed", error };
    }
    return undefined;
  }
}
