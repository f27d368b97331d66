"use client";

import { useMutation } from "@tanstack/react-query";
import { api } from "../lib/clients";

const messages: Record<string, string> = {
  WRONG_PASSWORD: "This name has another password.",
  TOO_MANY_ATTEMPTS: "Too many attempts. Try again in ten minutes.",
};

export function SignIn() {
  const { mutate, error, isPending } = useMutation({
    mutationFn: (form: FormData) =>
      api.signIn.mutate({ user: String(form.get("user")), password: String(form.get("password")) }),
    onSuccess: () => location.reload(),
  });
  return (
    <>
      <p>A new name creates an account.</p>
      <form action={(form) => mutate(form)}>
        <label>
          Name
          <input name="user" autoComplete="username" required maxLength={100} />
        </label>
        <label>
          Password
          <input name="password" type="password" required minLength={8} maxLength={200} />
        </label>
        <button type="submit" disabled={isPending}>
          Sign in
        </button>
      </form>
      {error && <p role="alert">{messages[error.message] ?? "Signing in failed. Try again."}</p>}
    </>
  );
}
