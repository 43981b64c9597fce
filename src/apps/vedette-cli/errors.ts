/** An error that ends vedette-cli with exit status 1. Its text is shown to the user. */
export class CliError extends Error {
  override readonly name = 'CliError';
}
