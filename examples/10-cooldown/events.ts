/** What is said when an account gets a new device. */
import { event } from "../../dsl/index.ts";
import { abortPayload, record, text } from "../../runtime/schema.ts";

export interface NameDevice {
  /** What its holder calls the new device. */
  readonly device: string;
}

const named = record<NameDevice>({ device: text({ max: 100 }) });

export const AskForAdmission = event("AskForAdmission", named, "device");
export const AdmitDevice = event("AdmitDevice", named, "device");

export const AbortAdmission = event("AbortAdmission", abortPayload, "device");
