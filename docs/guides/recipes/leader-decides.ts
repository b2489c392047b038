/**
 * The leader decides. One member chooses the branch and announces it. The other members follow.
 */
import { choreography, many } from "aura-choreography/dsl";

export const first = ({ participants }: { participants: { node: readonly string[] } }) =>
  participants.node[0] ?? "";

export const verdict = choreography("verdict", {
  roles: { node: many },
  session: "{ Commit | Cancel }",
  within: "10s",
})
  .choice("Commit | Cancel", {
    by: "node",
    only: first,
    branches: {
      Commit: (b) => b.broadcast("Commit", { by: "node", only: first }),
      Cancel: (b) => b.broadcast("Cancel", { by: "node", only: first }),
    },
  })
  .returns("nothing");
