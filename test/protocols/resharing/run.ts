/** A whole resharing on a perfect ledger. */
import { accepted } from "../../../dsl/index.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { aboutKey } from "../../../protocols/index.ts";
import { resharingScripts } from "../../../protocols/resharing/index.ts";
import type { KeyShare, ResharingDevice, ResharingParams } from "../../../protocols/index.ts";
import { openSession } from "../../../runtime/index.ts";
import type { Session } from "../../../runtime/index.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { faultsOf } from "../../runtime/monitor/conforming.ts";
import { found, sealingKeysOf, stageOf, untilOver } from "../../runtime/stage.ts";
import type { Ending, Stage } from "../../runtime/stage.ts";
import { expect } from "vitest";

type Role = keyof typeof resharingScripts;

/** Who deals, and who will hold the key, by device id. The first dealer proposes. */
export interface Plan {
  readonly shares: readonly KeyShare[];
  readonly dealers: readonly string[];
  readonly members: readonly string[];
  readonly threshold: number;
}

export interface ResharingRun {
  readonly stage: Stage;
  readonly session: Session;
  /** How each role ended, under `role of device`. */
  readonly endings: Readonly<Record<string, Ending>>;
  /** What the members kept, by device id. */
  readonly kept: Readonly<Record<string, KeyShare>>;
  readonly events: readonly SignedEvent[];
}

/** What a test changes: scripts of those who cheat, under `role of device`, and what devices bring. */
export interface Changes {
  readonly scripts?: Readonly<Record<string, Script>>;
  readonly inputs?: Readonly<Record<string, Partial<ResharingDevice>>>;
  readonly params?: Partial<ResharingParams>;
  readonly size?: number;
}

export async function reshare(plan: Plan, changes: Changes = {}): Promise<ResharingRun> {
  const { shares, dealers, members, threshold } = plan;
  const { publicPackage } = found(shares[0]);
  const stage = stageOf(changes.size ?? 5);
  const proposer = found(dealers[0]);
  const participants = { proposer, dealer: dealers, member: members };
  const params = { ...aboutKey(publicPackage), nextThreshold: threshold, ...changes.params };
  const session = openSession({
    roster: stage.roster,
    script: resharingScripts.proposer,
    params,
    participants,
    nonce: new Uint8Array(16),
    sealingKeys: sealingKeysOf(stage),
  });
  const kept: Record<string, KeyShare> = {};
  const inputsOf = (id: string): ResharingDevice => {
    const key = shares[publicPackage.members.indexOf(id)];
    return {
      account: publicPackage.account,
      approve: () => accepted,
      ...(key === undefined ? {} : { key }),
      save: (share) => void (kept[id] = share),
      ...changes.inputs?.[id],
    };
  };
  const play = async (role: Role, device: string) => {
    const name = `${role} of ${device}`;
    const script = changes.scripts?.[name] ?? resharingScripts[role];
    const part = { script, scripts: resharingScripts, session, device, inputs: inputsOf(device) };
    return [name, await stage.play(part)] as const;
  };
  const all = [
    play("proposer", proposer),
    ...dealers.map((id) => play("dealer", id)),
    ...members.map((id) => play("member", id)),
  ];
  await untilOver(stage);
  const endings = Object.fromEntries(await Promise.all(all));
  const ledger = stage.ledger(proposer);
  const cheats = Object.keys(changes.scripts ?? {}).map((name) => name.split(" of ")[1] ?? "");
  expect(faultsOf(ledger, session, resharingScripts, cheats)).toEqual([]);
  return { stage, session, endings, kept, events: ledger.events({ session: session.id }) };
}
