const punctuation = /[^a-z\d-]/;

/**
 * Returns the name under which a server may read a header. CGI and its successors cannot tell `x_user` from `x-user`,
 * and some of these servers treat all punctuation like that. `name` is in lower case.
 */
export function plainHeaderName(name: string): string {
  return punctuation.test(name) ? name.split(punctuation).join('-') : name;
}
