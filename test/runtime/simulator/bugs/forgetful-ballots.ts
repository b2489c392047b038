/** The mistake of `forgetful-paxos.ts`, in the Paxos that has no fixed learner. */
import { changedBody, isEventWrite } from "../../../../dsl/projection/script.ts";
import type { Trial } from "../../../../runtime/simulator/index.ts";
import { node } from "../../../fixtures/protocols/paxos/generated/paxos.node.ts";
import { trial as paxos } from "../../../fixtures/protocols/paxos/trial.ts";

const payload = ({ device }: { readonly device: { readonly wish: string } }): string => device.wish;

const steps = changedBody(node.steps, (body) =>
  body.map((each) =>
    isEventWrite(each) && each.label === "Propose" ? { ...each, payload } : each,
  ),
);

export const trial: Trial = { ...paxos, scripts: { node: { ...node, steps } } };
