/** What a client of the adder and its server say. */
import { event } from "aura-choreography/dsl";
import { abortPayload, integer, nothing, record } from "aura-choreography/runtime/schema";

export interface AddNumbers {
  readonly a: number;
  readonly b: number;
}

export const AddNumbers = event(
  "AddNumbers",
  record<AddNumbers>({ a: integer(), b: integer() }),
  "device",
);

export interface TellSum {
  readonly sum: number;
}

export const TellSum = event("TellSum", record<TellSum>({ sum: integer() }), "device");

export const SayBye = event("SayBye", nothing, "device");

export const AbortAdding = event("AbortAdding", abortPayload, "device");
