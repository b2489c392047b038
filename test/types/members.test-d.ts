/** Members of a family: quorums by its size, one member that decides or receives, and failover. */
import { expectError, expectType } from "tsd";
import { choreography, everyone, many, one, type } from "../../dsl/index.ts";
import type { Agreed, ProtocolOf, RoleActions, View } from "../../dsl/index.ts";
import { Ask } from "./events.ts";
import type { Question } from "./events.ts";

const roles = { chair: one, node: many };
const ask = { event: Ask, payload: () => ({ text: "" }) } as const;
const only = () => "alice";

// Amounts read the participants, in a step and in the head.
choreography("majority", {
  roles,
  session: "Vote*",
  within: ({ participants }) => participants.node.length + participants.chair.length,
}).collect("Vote", {
  ...ask,
  by: "node",
  atLeast: ({ participants }) => {
    expectType<readonly string[]>(participants.node);
    expectType<string>(participants.chair);
    expectError(participants.nobody);
    return 2;
  },
});

// A member that gets no event has no value.
const key = choreography("key", { roles, session: "Key . Use", within: 5, sealed: false });
key.send("Key", { ...ask, by: "chair", to: "node" }).local("Use", {
  at: "node",
  action: ({ Key }) => (expectType<View<Question>>(Key), 1),
});
key.send("Key", { ...ask, by: "chair", to: "node", toOnly: only }).local("Use", {
  at: "node",
  action: ({ Key }) => (expectType<View<Question> | undefined>(Key), 1),
});
key.send("Key", { ...ask, by: "node", only, to: "node" }).local("Use", {
  at: "node",
  action: ({ Key }) => (expectType<View<Question> | undefined>(Key), 1),
});
expectError(key.send("Key", { ...ask, by: "chair", to: "node", only }));
expectError(key.send("Key", { ...ask, by: "node", only, to: "chair", toOnly: only }));
expectError(key.send("Key", { ...ask, by: "node", to: "node", toOnly: only }));
expectError(key.send("Key", { ...ask, by: "chair", to: "node", toOnly: ({ self }) => self }));

// Only with failover do all devices agree on whether the leader's event came.
const lead = choreography("lead", { roles, session: "Lead? . Seen", within: 5 });
const optional = { ...ask, by: "node", only, onTimeout: "absent" } as const;
lead.broadcast("Lead", { ...optional, failover: true }).local("Seen", {
  at: everyone,
  action: ({ Lead }) => (expectType<Agreed<Question> | undefined>(Lead), 1),
});
expectError(
  lead
    .broadcast("Lead", optional)
    .local("Seen", { at: everyone, action: ({ Lead }) => Lead === undefined }),
);
expectError(lead.broadcast("Lead", { ...ask, by: "chair", onTimeout: "absent", failover: true }));
expectError(key.broadcast("Key", { ...ask, by: "node", only, failover: true }));

// A family decides through one member, which reads its own values.
const vote = choreography("vote", { roles, session: "{ Yes | No }", within: 5, sealed: false });
vote.choice("Yes | No", {
  by: "node",
  only,
  decide: ({ self }) => (self === "" ? "Yes" : "No"),
  branches: {
    Yes: (b) => b.broadcast("Yes", { by: "node", only }),
    No: (b) => b.broadcast("No", { by: "node", only }),
  },
});
expectError(
  vote.choice("Yes | No", {
    by: "chair",
    only: ({ session }) => session,
    branches: {
      Yes: (b) => b.broadcast("Yes", { by: "chair" }),
      No: (b) => b.broadcast("No", { by: "chair" }),
    },
  }),
);
expectError(
  vote.choice("Yes | No", {
    by: "node",
    only,
    branches: {
      Yes: (b) => b.broadcast("Yes", { by: "chair" }),
      No: (b) => b.broadcast("No", { by: "node", only }),
    },
  }),
);

// A single device knows what it sent to one member, but not the many values that it sent to a family.
const told = key.send("Key", { ...ask, by: "chair", to: "node", toOnly: only });
told.local("Use", { at: "chair", action: ({ Key }) => (expectType<View<Question>>(Key), 1) });
expectError(told.local("Use", { at: everyone, action: ({ Key }) => Key }));
const toAll = key.send("Key", { ...ask, by: "chair", to: "node" });
expectError(toAll.local("Use", { at: "chair", action: ({ Key }) => Key }));
choreography("late", { roles, session: "Key? . Use", within: 5, sealed: false })
  .send("Key", { ...ask, by: "chair", to: "node", toOnly: only, onTimeout: "absent" })
  .local("Use", {
    at: "chair",
    action: ({ Key }) => (expectType<View<Question> | undefined>(Key), 1),
  });
const contract = key
  .send("Key", { event: Ask, by: "chair", to: "node", toOnly: only })
  .local("Use", { at: "chair", result: type<string>() })
  .returns("nothing");
export const chair: RoleActions<ProtocolOf<typeof contract>, "chair"> = {
  Key: () => ({ text: "" }),
  Use: ({ Key }) => (expectType<View<Question>>(Key), Key.text),
};
// Of a family, only one member sent it.
const across = choreography("across", {
  roles: { a: many, b: many },
  session: "Key . Use",
  sealed: false,
});
const hop = across.send("Key", { ...ask, by: "a", only, to: "b", toOnly: only, within: 5 });
expectError(hop.local("Use", { at: "a", action: ({ Key }) => Key }));
choreography("kept", { roles, session: "Made . Key . Use", within: 5, sealed: false })
  .local("Made", { at: "chair", action: (): Question => ({ text: "" }) })
  .send("Key", { event: Ask, by: "chair", to: "node", toOnly: only, payload: ({ Made }) => Made })
  .local("Use", { at: "chair", action: ({ Made }) => (expectType<string>(Made.text), 1) });
