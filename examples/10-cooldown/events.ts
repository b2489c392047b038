/** The messages that request and admit a new device. */
import { event } from "aura-choreography/dsl";
import { abortPayload, record, text } from "aura-choreography/runtime/schema";

export interface NameDevice {
  /** The name that its user gives the new device. */
  readonly device: string;
}

const named = record<NameDevice>({ device: text({ max: 100 }) });

export const AskForAdmission = event("AskForAdmission", named, "device");
export const AdmitDevice = event("AdmitDevice", named, "device");

export const AbortAdmission = event("AbortAdmission", abortPayload, "device");
