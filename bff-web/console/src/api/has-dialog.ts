/** Whether a dialog is open. A dialog belongs to a part of the page, and its action stops if that part is removed. */
export function hasDialog(): boolean {
  return document.querySelector('dialog') !== null;
}
