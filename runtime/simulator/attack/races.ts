/**
 * Attacks by a race's arbiter, the role that records which of several concurrent blocks ended
 * first. It announces a winner too early, or announces two winners.
 */
import { allNodes } from "../../../dsl/projection/script.ts";
import type { RaceNode, Script } from "../../../dsl/projection/script.ts";
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import { blockIn, blocksOf, RaceWon, wonStep } from "../../event/race.ts";
import { extraStep, pause, replaceNode } from "../edit.ts";
import { secondHalf } from "./byzantine-device.ts";
import type { ByzantineDevice } from "./byzantine-device.ts";
import type { Mutation } from "./mutation.ts";

/**
 * Returns the races in which the script's role is the arbiter, which a race names in its field
 * `first`.
 */
function racesArbitratedBy({ role, steps }: Script): readonly RaceNode[] {
  return allNodes(steps)
    .filter(isRaceNode)
    .filter(({ first }) => first === role);
}

/** An attack in which a race's arbiter names one block the winner before the race has begun. */
const favour: Mutation = (script) =>
  racesArbitratedBy(script).flatMap((node) =>
    blocksOf(node.label).map((block) => ({
      name: `favour:${block}`,
      does: `names ${block} the winner as the race begins`,
      change: (attacker: ByzantineDevice) => {
        const record = { step: wonStep(node.label), type: RaceWon.name, payload: { block } };
        const write = (): void => void (attacker.latest(record.step) ?? attacker.write(record));
        return replaceNode(script, node, [extraStep(write), node]);
      },
    })),
  );

/** Equivocates: after the race, sends half of the peers a record that names another winner. */
const winners: Mutation = (script) =>
  racesArbitratedBy(script).map((node) => ({
    name: `winners:${blocksOf(node.label).join("-")}`,
    does: `names two winners of ${node.label}: half of the peers see the second first`,
    change: (attacker) =>
      replaceNode(script, node, [
        node,
        extraStep(() => announceSecondWinner(attacker, node)),
        pause,
      ]),
  }));

/**
 * Signs a copy of the attacker's winner record that names another block, and delivers it to half of
 * the peers. The copy has the same nonce and parents, so the two records conflict.
 */
function announceSecondWinner(attacker: ByzantineDevice, { label }: RaceNode): void {
  const first = attacker.latest(wonStep(label));
  if (first === undefined) return;
  const { step, type, payload, iteration, nonce, parents, epoch } = first;
  const block = blocksOf(label).find((each) => each !== blockIn(payload)) ?? "";
  const second = attacker.sign({
    step,
    type,
    iteration,
    nonce,
    parents,
    epoch,
    payload: { block },
  });
  attacker.deliver(second, secondHalf(attacker.peers));
}

export const raceMutations: Readonly<Record<string, Mutation>> = Object.freeze({ favour, winners });
