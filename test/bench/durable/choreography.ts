/** A loop of `once` actions at one role, which then tells the other that it has finished. */
import { choreography, everyone, one, type } from "../../../dsl/index.ts";

export const chores = choreography("chores", {
  roles: { worker: one, owner: one },
  session: "rec Next { { Chore . Next | Done } }",
  params: type<{ readonly count: number }>(),
  within: "10m",
})
  .rec("Next", { atMost: 1000 }, (loop) =>
    loop.choice("Chore | Done", {
      by: everyone,
      decide: ({ params, turn }) => (turn < params.count ? "Chore" : "Done"),
      branches: {
        Chore: (chain) =>
          chain
            .local("Chore", { at: "worker", once: true, action: async ({ turn }) => turn })
            .again("Next"),
        Done: (chain) => chain.send("Done", { by: "worker", to: "owner" }),
      },
    }),
  )
  .returns("nothing");
