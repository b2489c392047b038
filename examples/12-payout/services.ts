/** The outside world. It reaches actions through `inputs`, so frozen versions use the same services. */
export interface Payment {
  readonly to: string;
  readonly cents: number;
}

export interface Services {
  readonly quote: (invoice: string) => Promise<Payment>;
  readonly ask: (payment: Payment, signal: AbortSignal) => Promise<boolean>;
  /** Returns the bank's reference. The bank ignores a repeated key. */
  readonly pay: (payment: Payment, idempotencyKey: string) => Promise<string>;
}
