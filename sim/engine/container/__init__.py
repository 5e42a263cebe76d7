"""Operations on one container: commands, files and limits."""
