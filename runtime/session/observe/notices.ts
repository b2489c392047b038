/** Tells whoever observes a role what it does, and of each blame once. */
import type { Blame } from "../../../dsl/errors.ts";
import type { Collectors } from "../receive/collectors.ts";
import type { Acting } from "../actions/action-context.ts";
import type { Drafts } from "../send/drafts.ts";
import { plainBlames } from "../../event/record.ts";
import type { WakeCondition } from "../../task.ts";

export type Notice = NoticePlace &
  /** `diverged`: the action answered differently than before a restart, and this is why it was not journalled. */
  (
    | { readonly kind: "computed"; readonly diverged?: string }
    | { readonly kind: "wrote"; readonly event: string }
    /** `from` are the devices that have not been heard; `have` of `need` have. */
    | {
        readonly kind: "waiting";
        readonly from: readonly string[];
        readonly have: number;
        readonly need: number;
        readonly deadline: number;
      }
    | { readonly kind: "received"; readonly from: readonly string[] }
    | { readonly kind: "slept"; readonly epochs: number }
    | { readonly kind: "blamed"; readonly blame: Blame }
    | { readonly kind: "returned" }
    | { readonly kind: "aborted"; readonly reason: string }
  );

export interface NoticePlace {
  readonly session: string;
  readonly protocol: string;
  readonly device: string;
  readonly role: string;
  /** The step's label. */
  readonly step: string;
  readonly epoch: number;
}

export type Observer = (notice: Notice) => void;

type Told = Pick<Acting, "session" | "script" | "device" | "time"> & {
  readonly observe?: Observer;
  readonly drafts?: Drafts;
};
type Blaming = Pick<Collectors, "blamed" | "changes">;

export class Notices {
  readonly #options: Told;
  readonly #collectors: Blaming;
  readonly #told = new Set<string>();
  /** How many changes there had been when blame was last told of. */
  #toldAt = -1;

  constructor(options: Told, collectors: Blaming) {
    this.#options = options;
    this.#collectors = collectors;
  }

  tell(step: string, what: DistributiveOmit<Notice, keyof NoticePlace>): void {
    const { observe, session, script, device, time } = this.#options;
    if (observe === undefined) return;
    const { protocol, role } = script;
    const place = { session: session.id, protocol, device: device.id, role, step };
    observe({ ...place, epoch: time.epoch(), ...what });
  }

  /** Tells before a wait sleeps who is missing; what it waits for is asked only where somebody listens. */
  waiting(wake: () => WakeCondition): void {
    this.#options.drafts?.look();
    if (this.#options.observe === undefined) return;
    const { kind, step, from, have, need, epoch } = wake();
    if (kind === "EpochReached") return;
    this.tellBlame(step);
    this.tell(step, { kind: "waiting", from, have, need, deadline: epoch });
  }

  tellBlame(step: string): void {
    const { changes } = this.#collectors;
    if (this.#options.observe === undefined || this.#toldAt === changes) return;
    this.#toldAt = changes;
    for (const blame of this.blamed()) {
      const key = `${blame.device} ${blame.reason}`;
      if (this.#told.has(key)) continue;
      this.#told.add(key);
      this.tell(step, { kind: "blamed", blame });
    }
  }

  /** Everyone who is to blame so far, with evidence. */
  blamed(): readonly Blame[] {
    return plainBlames(this.#collectors.blamed());
  }
}

type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;
