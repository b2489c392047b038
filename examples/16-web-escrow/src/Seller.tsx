import { useRun } from "aura-choreography/react";
import type { ReactNode } from "react";
import { Deal } from "./Deal.tsx";
import { Question } from "./Question.tsx";
import type { sell } from "./runs.ts";

export function Seller({ run, link }: { run: ReturnType<typeof sell>; link: string }): ReactNode {
  const state = useRun(run);
  const { status, prompt } = state;
  return (
    <Deal title="You sell" state={state}>
      {status === "connecting" && (
        <p>
          Send this link to your buyer:
          <a href={link} target="_blank" rel="noreferrer">
            {link}
          </a>
        </p>
      )}
      {prompt?.step === "Offer" && (
        <Question
          text="What do you offer?"
          fields={{ item: "Item", euros: "Price in euros" }}
          deadline={prompt.deadline}
          buttons={{
            "Make the offer": ({ item = "", euros }) =>
              prompt.answer({ item, euros: Number(euros) }),
          }}
        />
      )}
      {prompt?.step === "Shipped" && (
        <Question
          text={`The money is safe. Ship it to ${prompt.context.Address.address}.`}
          fields={{ tracking: "Tracking number" }}
          deadline={prompt.deadline}
          buttons={{ "I have shipped it": ({ tracking = "" }) => prompt.answer({ tracking }) }}
        />
      )}
    </Deal>
  );
}
