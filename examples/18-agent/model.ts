/** A stand-in for a language model. Asked for a story, it stalls after four words. */
import type { RoleActions } from "aura-choreography";
import type { agent } from "./generated/agent.protocol.ts";

const isStory = (prompt: string): boolean => prompt.includes("story");
const wordsFor = (prompt: string): readonly string[] =>
  (isStory(prompt) ? "Once upon a time" : "It is four").split(" ");

export const model = (log: (line: string) => void): RoleActions<typeof agent, "model"> => ({
  "Token | Done": ({ Prompt, turn }) =>
    isStory(Prompt) || turn < wordsFor(Prompt).length ? "Token" : "Done",
  // The signal fires when Stop wins. Pass it on to your provider's request.
  Token: ({ Prompt, turn, signal }) =>
    wordsFor(Prompt)[turn] ??
    new Promise((_, reject) =>
      signal.addEventListener("abort", () => {
        log("The model drops its request.");
        reject(signal.reason);
      }),
    ),
});
