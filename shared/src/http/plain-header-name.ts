const punctuation = /[^a-z\d-]/;

/**
 * Returns the name that a server may take a header for. CGI and its successors cannot tell `x_user` from `x-user`, and
 * some of them treat all punctuation like that. `name` is in lower case.
 */
export function plainHeaderName(name: string): string {
  return punctuation.test(name) ? name.split(punctuation).join('-') : name;
}
