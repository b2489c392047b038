/** Selections of family members that are misplaced, and a leader's timeout that devices could see differently. */
import { choreography, everyone, many, one } from "../../../dsl/index.ts";

const roles = { chair: one, node: many };
const only = () => "alice";

const key = choreography("key", { roles, session: "Key", within: 5 });
key.send("Key", { by: "chair", to: "node", toOnly: only });
key.send("Key", { by: "chair", to: "node", only: ({ session }) => session }); // mistake
key.send("Key", { by: "node", only, to: "chair", toOnly: ({ session }) => session }); // mistake
key.broadcast("Key", { by: "node", only, failover: true }); // mistake

const lead = choreography("lead", { roles, session: "Lead? . Seen", within: 5 });
const optional = { by: "node", only, onTimeout: "absent" } as const;
const agreed = lead.broadcast("Lead", { ...optional, failover: true });
agreed.local("Seen", { at: everyone, action: ({ Lead }) => Lead !== undefined });
const view = lead.broadcast("Lead", optional);
view.local("Seen", { at: everyone, action: ({ Lead }) => Lead !== undefined }); // mistake
lead.broadcast("Lead", { by: "chair", onTimeout: "absent", failover: true }); // mistake

choreography("vote", { roles, session: "{ Yes | No }", within: 5 }).choice(
  "Yes | No", // mistake
  {
  by: "chair",
  only,
  branches: {
    Yes: (b) => b.broadcast("Yes", { by: "chair" }),
    No: (b) => b.broadcast("No", { by: "chair" }),
  },
});

key.send("Key", { by: "node", to: "node", toOnly: only }); // mistake
choreography("ring", { roles: { node: many }, session: "Key", within: 5 }).broadcast("Key", {
  by: "node", // mistake
});
