import { useRun } from "aura-choreography/react";
import type { ReactNode } from "react";
import { Deal } from "./Deal.tsx";
import { Question } from "./Question.tsx";
import type { buy } from "./runs.ts";

export function Buyer({ run }: { run: ReturnType<typeof buy> }): ReactNode {
  const state = useRun(run);
  const { prompt } = state;
  return (
    <Deal title="You buy" state={state}>
      {prompt?.step === "Buy | Decline" && (
        <Question
          text={`Buy it for €${prompt.context.Offer.euros}?`}
          deadline={prompt.deadline}
          buttons={{ Buy: () => prompt.answer("Buy"), Decline: () => prompt.answer("Decline") }}
        />
      )}
      {prompt?.step === "Address" && (
        <Question
          text="Where should it go? Only the seller can read this."
          fields={{ address: "Address" }}
          deadline={prompt.deadline}
          buttons={{ "Send the address": ({ address = "" }) => prompt.answer({ address }) }}
        />
      )}
      {prompt?.step === "Accept | Return" && (
        <Question
          text="Is it as described?"
          deadline={prompt.deadline}
          buttons={{
            "Pay the seller": () => prompt.answer("Accept"),
            "Return it": () => prompt.answer("Return"),
          }}
        />
      )}
    </Deal>
  );
}
