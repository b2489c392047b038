/** A correct contract with a family, a loop and races, into which `../support-mistakes.ts` writes one mistake at a time. */
import { z } from "zod";
import { choreography, many, one, type } from "../../../dsl/index.ts";

export const total = (cost: number, last: { Sum?: number }): number => cost + (last.Sum ?? 0);

// oxfmt-ignore
export const support = choreography("support", {
  roles: { user: one, desk: one, agent: many },
  session: "Owner . Greet{agent} . { Answer | Close } . { Urgent . Page . first ( Call || Late . abort ) | Calm . Queue } . rec Chat { Cost . Sum . first ( Pay || Due . abort ) . { More . Chat | Done } } . Bill",
  within: "5m", sealed: false,
})
  .broadcast("Owner", { by: "user", schema: z.string() })
  .broadcast("Greet", { by: "agent", only: ({ Owner }) => Owner, schema: z.string() })
  .choice("Answer | Close", { by: "agent", only: ({ Owner }) => Owner, branches: {
    Answer: (b) => b.broadcast("Answer", { by: "agent", only: ({ Owner }) => Owner, schema: z.string() }),
    Close: (b) => b.broadcast("Close", { by: "agent", only: ({ Owner }) => Owner }),
  } })
  .choice("Urgent | Calm", { by: "user", branches: {
    Urgent: (urgent) => urgent.broadcast("Urgent", { by: "user" })
      .send("Page", { by: "user", to: "desk" })
      .parallel("Call || Late", {
        Call: (b) => b.send("Call", { by: "user", to: "desk", schema: z.string() }),
        Late: (b) => b.wait("Late", { at: "desk", epochs: "1m" }).abort("abort", { by: "desk", reason: "no call" }),
      }, { first: "desk" }),
    Calm: (b) => b.broadcast("Calm", { by: "user" }).send("Queue", { by: "user", to: "desk" }),
  } })
  .rec("Chat", { atMost: 3, last: type<{ Sum: number }>() }, (chat) => chat
    .send("Cost", { by: "desk", to: "user", schema: z.number() })
    .local("Sum", { at: "user", action: ({ Cost, last }) => total(Cost, last) })
    .parallel("Pay || Due", {
      Pay: (b) => b.send("Pay", { by: "user", to: "desk", schema: z.string() }),
      Due: (b) => b.wait("Due", { at: "desk", epochs: "1m" }).abort("abort", { by: "desk", reason: "unpaid" }),
    }, { first: "desk" })
    .choice("More | Done", { by: "user", branches: {
      More: (b) => b.broadcast("More", { by: "user" }).again("Chat"),
      Done: (b) => b.broadcast("Done", { by: "user" }),
    } }))
  .send("Bill", { by: "desk", to: "agent" })
  .returns("nothing");
