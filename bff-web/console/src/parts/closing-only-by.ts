/**
 * Returns the properties of a `<dialog>` with which Escape calls `cancel` instead of closing it. A dialog that closed
 * while its action runs would look as if the action had been cancelled.
 */
export function closingOnlyBy(cancel: () => void) {
  return {
    onCancel(event: Event): void {
      event.preventDefault();
      cancel();
    },
  };
}
