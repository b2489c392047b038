/** Tells the model checker which values the steps at everyone of a random choreography read. */
import { ownerOf } from "../../dsl/model/global.ts";
import { agreedBy, knowledgeIn } from "../../dsl/model/knowledge.ts";
import { everyone } from "../../dsl/model/role.ts";
import type { VerifyOptions } from "../../runtime/verify/verify.ts";
import type { Global } from "./steps.ts";

export function meaningOf(global: Global): NonNullable<VerifyOptions["meaning"]> {
  const { before } = knowledgeIn(global);
  const roles = Object.keys(global.roles);
  const shared = [...before].filter(([step]) => ownerOf(step) === everyone);
  const meanings = new Map(
    shared.map(([{ label }, known]) => [label, { from: agreedBy(roles, known) }]),
  );
  return (_, label) => meanings.get(label);
}
