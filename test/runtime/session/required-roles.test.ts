import { expect, it } from "vitest";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import {
  decisiveRoles,
  isRequiredToAgree,
  requiredRoles,
  rolesRequiredByStreams,
} from "../../../runtime/session/role/required-roles.ts";
import { gather, hear, say, scriptOf } from "../scripts.ts";

const optional = (node: ScriptNode) => ({ ...node, onTimeout: "absent" }) as ScriptNode;
const participants = { shop: "a", buyer: "b", critic: "c", owner: ["d", "e"], voter: ["f", "g"] };
const session = { participants };
const scripts = {
  shop: scriptOf(
    "shop",
    hear("Order", "buyer"),
    optional(hear("Tip", "buyer")),
    optional(hear("Review", "critic")),
    gather("Consent", "owner", "all"),
    gather("Vote", "voter", 1),
  ),
  buyer: scriptOf("buyer", say("Order", ""), say("Tip", "")),
  critic: scriptOf("critic", say("Review", "")),
  owner: scriptOf("owner", say("Consent", "")),
  voter: scriptOf("voter", say("Vote", "")),
};

it("tells required roles from those that can end the session or fail its comparison", () => {
  const cast = { scripts, session };
  expect(requiredRoles(cast)).toEqual(["shop"]);
  expect(decisiveRoles(cast)).toEqual(["shop", "buyer"]);
  expect(Object.keys(scripts).filter((role) => isRequiredToAgree(cast, role))).toEqual([
    "shop",
    "owner",
  ]);
});

it("requires no role if a script is missing", () => {
  expect(requiredRoles({ scripts: { shop: scripts.shop }, session })).toEqual([]);
});

it("requires a stream's single roles, whatever the steps before it", () => {
  const roles = Object.keys(scripts);
  const stream = { loop: "Feed", length: 8, roles, optional: ["critic"], steps: [], firsts: [] };
  const shop = { ...scripts.shop, streams: [stream] };
  expect(rolesRequiredByStreams({ scripts: { ...scripts, shop }, session })).toEqual([
    "shop",
    "buyer",
  ]);
});
