/** The sponsors disagree, so the owner is asked. The actions of a called protocol nest under the call's label. */
import { fleet } from "aura-choreography/testing";
import { launch } from "./generated/launch.protocol.ts";

const { result } = await fleet("pia", "ann", "ben", "olga").play(launch, {
  participants: { pilot: "pia", sponsor: ["ann", "ben"], owner: "olga" },
  actions: {
    sponsor: { Fund: { Approve: ({ self }) => self === "ann" } },
    owner: {
      Fund: {
        Decide: ({ params }) => {
          console.log(`The owner is asked about ${params.purpose}, and agrees.`);
          return true;
        },
      },
    },
    pilot: { Launch: ({ Fund }) => ({ go: Fund }) },
  },
});
console.log(result.go ? "Lift-off." : "The launch is off.");
