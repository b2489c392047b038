/** The types of mutations, which derive a Byzantine device's scripts from an honest script. */
import type { Script } from "../../../dsl/projection/script.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import type { ByzantineDevice } from "./byzantine-device.ts";

/** One misbehaviour of one device. */
export interface Attack {
  /** The attack's name, made of the mutation, step and variant: `lie:Reveal.element=zeros`. */
  readonly name: string;
  /**
   * A description that completes a sentence whose subject is the device, such as "writes Vote
   * twice".
   */
  readonly does: string;
  /** Returns the script that the attacker runs instead of the honest script. */
  readonly change: (attacker: ByzantineDevice) => Script;
  /** The label of the step whose payload is forged. */
  readonly forgedStep?: string;
  /** The attacker sends two payloads for `forgedStep`, which no party is free to do. */
  readonly equivocates?: true;
  /** The attack needs an earlier honest session with the same devices and params. */
  readonly isLater?: true;
  /** The attacker runs as two instances with the same keys, each connected to some of the peers. */
  readonly isTwin?: true;
}

/** The observations from an honest session, from which mutations derive an attacker's scripts. */
export interface BaselineFacts {
  readonly scripts: ScriptsByRole;
  /** The ids of all devices. */
  readonly devices: readonly string[];
  /** The roles that the attacking device plays. */
  readonly roles: readonly string[];
  /**
   * Each step's payload before sealing, by label. Steps that the session did not reach are absent.
   */
  readonly payloads: ReadonlyMap<string, unknown>;
}

/** Derives all attacks of one kind, such as forging a payload, from a role's honest script. */
export type Mutation = (script: Script, known: BaselineFacts) => readonly Attack[];
