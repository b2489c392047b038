import { z } from "zod";
import { choreography, everyone, many, one } from "../../../dsl/index.ts";

const head = { roles: { chair: one, voter: many }, within: 5 };

export const missingStar = choreography("poll", { ...head, session: "Vote . Count" })
  .collect("Vote", { by: "voter", schema: z.boolean(), atLeast: "all" }) // mistake
  .local("Count", { at: everyone, action: ({ Vote }) => Vote.filter((v) => v.payload).length })
  .returns("Count");

export const needlessStar = choreography("poll", { ...head, session: "Ask* . Size" })
  .broadcast("Ask", { by: "chair", schema: z.string() }) // mistake
  .local("Size", { at: everyone, action: ({ Ask }) => Ask.length })
  .returns("Size");

export const missingOptional = choreography("poll", { ...head, session: "Ask . Size" })
  .broadcast("Ask", { by: "chair", schema: z.string(), onTimeout: "absent" }) // mistake
  .local("Size", { at: "chair", action: ({ Ask }) => Ask?.length ?? 0 })
  .returns("nothing");

export const needlessOptional = choreography("poll", { ...head, session: "Ask? . Size" })
  .broadcast("Ask", { by: "chair", schema: z.string() }) // mistake
  .local("Size", { at: everyone, action: ({ Ask }) => Ask.length })
  .returns("Ask");
