/** The position of one message among all logs. */
export interface LogPosition {
  readonly origin: string;
  readonly seq: number;
}
