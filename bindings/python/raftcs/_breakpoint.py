"""Explains the failure of a method that has called breakpoint() where pdb cannot read commands."""


def breakpoint_advice(error: BaseException, runner: str) -> str:
    """Text to append to a failure's reason, or an empty string. `runner` can run the method."""
    # Comparing names avoids importing bdb, which only a debugger needs.
    if (type(error).__module__, type(error).__name__) != ("bdb", "BdbQuit"):
        return ""
    return (". The debugger has quit. A process that a node starts has no terminal, so to stop at "
            f"breakpoint(), call the method in a test with {runner}")
