/** Predicts from who is online and willing whether a call may fail, with which codes, and whom it may name. */
import assert from "node:assert/strict";
import type { KeyStatus } from "../../../../hosts/device/index.ts";
import type { ProtocolErrorCode as Code } from "../../../../dsl/errors/errors.ts";
import { ProtocolError } from "../../../../dsl/index.ts";
import { isRecoveryKit } from "../../../../runtime/index.ts";
import type { FaultKind, Life } from "./life.ts";

export interface Quorum {
  readonly among: readonly string[];
  readonly count: number;
}

/** What the documentation says about a call. Without any field, it must succeed. */
export interface Terms {
  /** The call cannot succeed without these. */
  readonly needs?: readonly Quorum[];
  /** The call may fail without these. */
  readonly wants?: readonly Quorum[];
  /** The codes for too few members online. `Timeout` by default. */
  readonly ifAbsent?: readonly Code[];
  /** The codes for a user's no. Absent if the call asks no user. */
  readonly ifRefused?: readonly Code[];
  /** The call changes members or keys, so it can collide with an interrupted change. */
  readonly isChange?: boolean;
  /** Codes that the account's state allows, whoever is online. */
  readonly mayFail?: readonly Code[];
  /** The call must fail, with one of these codes. */
  readonly mustFail?: readonly Code[];
}

type Trouble = FaultKind | "is away" | "is behind";

export function allOf(among: readonly string[]): Quorum {
  return { among, count: among.length };
}

export function votes(life: Life): Quorum {
  return { among: life.devices, count: life.constitution.quorum };
}

export function holdersOf({ members, missing = [] }: KeyStatus): readonly string[] {
  return members.filter((id) => !missing.includes(id));
}

export function shares(key: KeyStatus): Quorum {
  return { among: holdersOf(key), count: key.threshold };
}

/** Made just before the call. */
export class Prediction {
  readonly #life: Life;
  readonly #terms: Terms;
  readonly #troubles = new Map<string, Trouble>();
  readonly #codes: Set<Code>;
  /** An offline caller does not hear a refusal either. */
  readonly #isCallerOffline: boolean;
  /** The members that keep a quorum from being reached. */
  readonly blockers: readonly string[];
  /** Whether a drawn fault or absence can make the call fail. Being behind without one is no cause. */
  readonly hasCause: boolean;

  constructor(life: Life, caller: string, terms: Terms) {
    const { needs = [], wants = [], ifAbsent = ["Timeout"], ifRefused } = terms;
    [this.#life, this.#terms] = [life, terms];
    this.#findTroubles(caller);
    this.#isCallerOffline = this.#troubles.get(caller) === "is offline";
    const own = ifRefused === undefined || !this.#isUnwilling(caller) ? [] : [allOf([caller])];
    this.blockers = [...needs, ...wants, ...own]
      .filter(({ among, count }) => among.filter((id) => !this.#troubles.has(id)).length < count)
      .flatMap(({ among }) => among.filter((id) => this.#troubles.has(id)));
    this.hasCause =
      life.hasFault(caller) ||
      life.model.isChanging ||
      [...life.faults].some(({ kind }) => kind === "cancels") ||
      this.blockers.some((id) => this.#troubles.get(id) !== "is behind" || life.lacksProof(id));
    const codes = this.blockers.flatMap((id): readonly Code[] => {
      const trouble = this.#troubles.get(id);
      if (trouble === "refuses")
        return [...(ifRefused ?? []), ...(this.#isCallerOffline ? ifAbsent : [])];
      // A member that comes back in the middle of a session may have to leave it.
      return trouble === "is away" ? ifAbsent : [...ifAbsent, "Aborted"];
    });
    this.#codes = new Set([...codes, ...(terms.mayFail ?? []), ...(terms.mustFail ?? [])]);
    if ([...life.faults].some(({ kind }) => kind === "cancels"))
      for (const code of ["Aborted", ...(ifRefused ?? [])] as const) this.#codes.add(code);
    if (terms.isChange === true && life.model.isChanging)
      for (const code of ["InvalidState", "InvalidInput", "Aborted"] as const)
        this.#codes.add(code);
  }

  checkSuccess(): void {
    const { needs = [], mustFail } = this.#terms;
    const life = this.#life;
    assert(
      mustFail === undefined,
      `the call succeeded, instead of failing with ${String(mustFail)}`,
    );
    const wasAbsent = (id: string): boolean =>
      this.#troubles.get(id) === "is away" && (life.away.includes(id) || !life.machines.has(id));
    for (const { among, count } of life.model.isChanging ? [] : needs)
      assert(
        among.filter((id) => !wasAbsent(id)).length >= count,
        `the call succeeded without ${count} of ${among.join()}`,
      );
  }

  checkFailure(error: unknown): ProtocolError {
    if (!(error instanceof ProtocolError) || error.blamed.length > 0) throw error;
    const troubles = JSON.stringify(Object.fromEntries(this.#troubles));
    assert(
      this.#codes.has(error.code),
      `${error.code} is not among the predicted [${[...this.#codes].join()}] for ${troubles}: ${error.message}`,
    );
    for (const id of error.missing.filter((name) => this.#life.world.devices.has(name)))
      assert(
        this.#troubles.has(id) && (this.#troubles.get(id) !== "refuses" || this.#isCallerOffline),
        `${id} was online and answering, but is named as missing: ${error.message}`,
      );
    return error;
  }

  #isUnwilling(id: string): boolean {
    return ["refuses", "answers late"].includes(this.#troubles.get(id) ?? "");
  }

  #findTroubles(caller: string): void {
    const [life, troubles] = [this.#life, this.#troubles];
    const { members, former } = life.constitution;
    const asks = this.#terms.ifRefused !== undefined;
    for (const { id } of [...members, ...former].filter((one) => !isRecoveryKit(one)))
      if (!life.machines.has(id) || life.away.includes(id)) troubles.set(id, "is away");
      else if (!life.isCurrent(id)) troubles.set(id, "is behind");
    for (const { id, kind } of life.faults)
      if (kind !== "cancels" && (asks || (kind !== "refuses" && kind !== "answers late")))
        troubles.set(id, kind);
    if (troubles.get(caller) === "is offline")
      for (const { id } of members) if (!troubles.has(id)) troubles.set(id, "is offline");
  }
}
