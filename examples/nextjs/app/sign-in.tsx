"use client";

import { useMutation } from "@tanstack/react-query";
import { api } from "../lib/clients";
import { Header } from "./header";

const messages: Record<string, string> = {
  WRONG_PASSWORD: "This name has another password.",
  TOO_MANY_ATTEMPTS: "Too many attempts. Try again in ten minutes.",
};

export function SignIn() {
  const { mutate, error, isPending, variables } = useMutation({
    mutationFn: (form: FormData) =>
      api.signIn.mutate({ user: String(form.get("user")), password: String(form.get("password")) }),
    onSuccess: () => location.reload(),
  });
  return (
    <>
      <Header />
      <main>
        <form className="card" action={(form) => mutate(form)}>
          <div>
            <h2>Sign in</h2>
            <small>A new name creates an account. A password needs 8 characters.</small>
          </div>
          <label>
            Name
            <input
              name="user"
              defaultValue={variables?.get("user")?.toString()}
              autoComplete="username"
              required
              maxLength={100}
            />
          </label>
          <label>
            Password
            <input
              name="password"
              type="password"
              autoComplete="current-password"
              required
              minLength={8}
              maxLength={200}
            />
          </label>
          {error && (
            <p role="alert">{messages[error.message] ?? "Signing in failed. Try again."}</p>
          )}
          <button type="submit" disabled={isPending}>
            Sign in
          </button>
        </form>
      </main>
    </>
  );
}
