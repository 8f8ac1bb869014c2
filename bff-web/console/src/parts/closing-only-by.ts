/**
 * Returns the properties of a `<dialog>` with which Escape calls `cancel` instead of closing the dialog, and does
 * nothing while `isLocked`. A dialog that closed while its action runs would look as if the action had been cancelled.
 */
export function closingOnlyBy(cancel: () => void, isLocked: boolean) {
  return {
    // Browsers let a page prevent only the first of two presses of Escape.
    closedby: isLocked ? ('none' as const) : ('closerequest' as const),
    onCancel(event: Event): void {
      event.preventDefault();
      cancel();
    },
  };
}
